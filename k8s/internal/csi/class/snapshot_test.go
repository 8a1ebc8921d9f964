package class

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

func TestSnapshotParameters(t *testing.T) {
	const own = "snap.linstor.csi.linbit.com/"
	for _, tt := range []struct {
		params map[string]string
		kind   string
		err    string
	}{
		{map[string]string{"csi.storage.k8s.io/snapshotter-secret-name": "x"}, "InCluster", ""},
		{map[string]string{own + "type": "s3", own + "remote-name": "far", own + "allow-incremental": "true", own + "full-snapshot-after": "24h"}, "S3", ""},
		{map[string]string{own + "type": "S3"}, "", "remote-name is missing"},
		{map[string]string{own + "type": "Tape"}, "", "use InCluster, S3 or Linstor"},
		{map[string]string{own + "s3-buckt": "b"}, "", "s3-buckt: unknown"},
		{map[string]string{own + "allow-incremental": "perhaps"}, "", "allow-incremental"},
	} {
		s, err := ParseSnapshots(tt.params)
		if err == nil && (tt.err != "" || s.Kind != tt.kind) || err != nil && (tt.err == "" || !strings.Contains(err.Error(), tt.err)) {
			t.Errorf("%v: %+v, %v; want %s %s", tt.params, s, err, tt.kind, tt.err)
		}
	}
}

func TestFullBackups(t *testing.T) {
	now := time.UnixMilli(1000 * 3600 * 1000)
	ago := func(hours int64, on string) v1.Backup {
		return v1.Backup{StartTimestamp: now.UnixMilli() - hours*3600*1000, BasedOnID: on}
	}
	for name, tt := range map[string]struct {
		s    Snapshots
		have []v1.Backup
		want bool
	}{
		"always full":      {Snapshots{}, []v1.Backup{ago(1, "")}, false},
		"no limits":        {Snapshots{Incremental: true}, []v1.Backup{ago(9, ""), ago(1, "a")}, true},
		"first":            {Snapshots{Incremental: true, MaxIncrements: 1}, nil, true},
		"one more":         {Snapshots{Incremental: true, MaxIncrements: 2}, []v1.Backup{ago(1, "a"), ago(9, "")}, true},
		"enough":           {Snapshots{Incremental: true, MaxIncrements: 1}, []v1.Backup{ago(9, ""), ago(1, "a")}, false},
		"the full is old":  {Snapshots{Incremental: true, FullAfter: 8 * time.Hour}, []v1.Backup{ago(9, ""), ago(1, "a")}, false},
		"the full is gone": {Snapshots{Incremental: true}, []v1.Backup{ago(1, "a")}, false},
	} {
		if got := tt.s.Next(tt.have, now); got != tt.want {
			t.Errorf("%s: incremental is %v", name, got)
		}
	}
}
