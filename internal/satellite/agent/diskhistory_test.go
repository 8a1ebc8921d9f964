package agent

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestDefectsGrowAcrossRestarts(t *testing.T) {
	m := simhost.NewMachine("n1")
	m.MakeDir("/state")
	rateAfterRestart := func(device string, defects uint64) v1.DiskHealth {
		a := New(Config{Host: m, StateDir: "/state"})
		disks := []v1.DiskHealth{{Serial: "S1", Device: device, State: v1.DiskHealthy, Defects: defects}}
		if err := a.upkeep.rateDisks(t.Context(), disks); err != nil {
			t.Fatal(err)
		}
		return disks[0]
	}
	if got := rateAfterRestart("/dev/sda", 20); got.State != v1.DiskHealthy {
		t.Errorf("a disk with old defects is %+v", got)
	}
	if got := rateAfterRestart("/dev/sdb", 30); got.State != v1.DiskFailing {
		t.Errorf("a disk with ten new defects is %+v", got)
	}
}
