package class

import (
	"reflect"
	"strings"
	"testing"
)

func TestParseChanges(t *testing.T) {
	got, err := ParseChanges(map[string]string{
		"linstor.csi.linbit.com/autoPlace": "3",
		"DrbdOptions/Net/max-buffers":      "36k",
		"qos.linbit.com/riops":             "500",
	})
	want := Changes{
		Replicas: 3,
		Props: map[string]string{
			"DrbdOptions/Net/max-buffers":     "36k",
			"Aux/qos.linbit.com/riops":        "500",
			"sys/fs/blkio_throttle_read_iops": "500",
		},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("ParseChanges = %+v, %v", got, err)
	}
	for key, value := range map[string]string{"storagePool": "fast", "autoPlace": "0", "qos.linbit.com/speed": "1"} {
		if got, err := ParseChanges(map[string]string{key: value}); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s=%s: got %+v, %v; want an error that names the parameter", key, value, got, err)
		}
	}
}

// errorMatches reports whether err contains want. An empty want matches only a nil error.
func errorMatches(err error, want string) bool {
	if want == "" {
		return err == nil
	}
	return err != nil && strings.Contains(err.Error(), want)
}
