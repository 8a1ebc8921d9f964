package lifecycle_test

import (
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestDefaultsReachTheNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		text := readResourceFile(t, c, "n1")
		for _, want := range []string{"ping-int 2;", "al-extents 6007;", "c-max-rate 1048576;"} {
			if !strings.Contains(text, want) {
				t.Errorf("the resource file has no %q:\n%s", want, text)
			}
		}
		// The defaults bypass the validation of requests.
		for key, value := range c.World().Props() {
			if strings.Count(key, "/") == 2 && strings.HasPrefix(key, "DrbdOptions/") {
				in := v1.VolumeModify{OverrideProps: map[string]string{key: value}}
				c.Must("POST", "/v1/controller/properties", in)
			}
		}
	})
}
