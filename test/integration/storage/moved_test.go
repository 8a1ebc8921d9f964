package storage_test

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// A power cut during a resize leaves a device that has grown, with its metadata at the former end.
func TestMarksSurviveMovedMetadata(t *testing.T) {
	for name, isInterrupted := range map[string]bool{"at once": false, "interrupted": true} {
		t.Run(name, func(t *testing.T) {
			runDay0(t, func(c day0Fixture) {
				c.create("web", "n1", "n2")
				c.WriteData("n1", "old")
				c.PowerOff("n2")
				c.WriteData("n1", "data")
				m := c.Node("n1").Machine
				c.Node("n1").Stop()
				commands := [][]string{{"drbdsetup", "down", "web"},
					{"lvextend", "--config", `r|^/dev/drbd.*|`, "--size", "4194304k", "vg/web_00000"}}
				for _, argv := range commands {
					if _, err := hostio.RunChecked(t.Context(), m.Process(), hostio.Command(argv...)); err != nil {
						t.Fatal(err)
					}
				}
				if isInterrupted {
					m.SetFaults(failAfterMove())
				}
				c.Node("n1").Start(c.Logger())
				time.Sleep(time.Minute)
				m.SetFaults(nil)
				c.PowerOn("n2")
				time.Sleep(5 * time.Minute)
				if got := c.Node("n2").Machine.ReadContent("/dev/vg/web_00000", simhost.KeyUserData); got != "data" {
					t.Errorf("n2 is %s and holds %q", c.DiskStates("web")["n2"], got)
				}
				c.ExpectReads("data", "n1", "n2")
			})
		})
	}
}

// failAfterMove lets drbdmeta move metadata, but not change it.
func failAfterMove() simhost.Faults {
	return simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
		if p.After || p.Op != simhost.OpRun || !slices.Contains(p.Cmd.Argv, "set-gi") {
			return simhost.Fault{}
		}
		return simhost.Fault{Kind: simhost.Fail, Exit: 1}
	})
}
