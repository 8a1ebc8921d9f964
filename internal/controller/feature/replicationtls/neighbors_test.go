package replicationtls_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// leaveSwitchPending asks for TLS, which only n1 can provide.
func (f *fixture) leaveSwitchPending() {
	f.Node("n2").DRBD.SetTLSDaemon(simhost.TLSDaemonDead)
	f.Node("n3").DRBD.SetTLSDaemon(simhost.TLSDaemonDead)
	f.setTLS("yes")
	f.expect("n1-n2 n1-n3 n2-n3")
}

func TestRollbackNeedsWorkingDaemons(t *testing.T) {
	run(t, 3, "three", func(_ *testing.T, f *fixture) {
		const path = dataPath + "/snapshot-rollback/s1"
		f.WriteData("n1", "old")
		f.Must("POST", dataPath+"/snapshots", v1.Snapshot{Name: "s1"})
		f.WriteData("n1", "new")
		f.leaveSwitchPending()
		f.ExpectRejected("POST", path+"?dry_run=true", nil, "tlshd is not running")
		f.ExpectRejected("POST", path, nil, "tlshd is not running")
		settle()
		f.ExpectReads("new", "n1", "n2", "n3")
		f.Must("PUT", dataPath, v1.VolumeModify{OverrideProps: map[string]string{keyTLS: "no"}})
		f.Must("POST", path, nil)
		settle()
		f.ExpectReads("old", "n1", "n2", "n3")
	})
}

func TestActivationNeedsAWorkingDaemon(t *testing.T) {
	run(t, 3, "three", func(_ *testing.T, f *fixture) {
		f.leaveSwitchPending()
		f.Must("POST", dataPath+"/resources/n3/deactivate", nil)
		settle()
		f.ExpectRejected("POST", dataPath+"/resources/n3/activate", nil, "tlshd is not running")
		f.setTLS("no")
		f.Must("POST", dataPath+"/resources/n3/activate", nil)
		settle()
		f.expect("n1-n2 n1-n3 n2-n3")
	})
}

func TestDoctorNamesTheHandshake(t *testing.T) {
	for _, daemon := range []simhost.TLSDaemon{simhost.TLSDaemonDead, simhost.TLSDaemonExternal} {
		run(t, 3, "three", func(t *testing.T, f *fixture) {
			f.setTLS("yes")
			f.Node("n2").DRBD.SetTLSDaemon(daemon)
			f.interrupt()
			time.Sleep(10 * time.Minute) // simulated time, in which automatic repairs would give up
			text := fmt.Sprint(cluster.Get[v1.Diagnosis](f, dataPath+"/doctor").Findings)
			if !strings.Contains(text, "TLS handshake fails") || strings.Contains(text, "create it again") {
				t.Errorf("the findings are %s", text)
			}
			text = fmt.Sprint(cluster.Get[[]v1.Explanation](f, "/v1/explain/resources/data"))
			if !strings.Contains(text, "TLS handshake fails") {
				t.Errorf("the explanation is %s", text)
			}
			f.Node("n2").DRBD.SetTLSDaemon(simhost.TLSDaemonSupervised)
			settle()
			f.expect("n1=n2 n1=n3 n2=n3")
		})
	}
}

func TestOverridesAreNamed(t *testing.T) {
	run(t, 3, "three", func(t *testing.T, f *fixture) {
		const controller, group = "/v1/controller/properties", "/v1/resource-groups/three"
		set := func(method, path, value string) (causes string) {
			for _, rc := range f.Must(method, path, v1.VolumeModify{OverrideProps: map[string]string{keyTLS: value}}) {
				causes += rc.Cause
			}
			return causes
		}
		if got := set("POST", controller, "yes") + set("PUT", group, "no") + set("PUT", dataPath, "no"); got != "" {
			t.Errorf("unexpected warning: %s", got)
		}
		got := set("POST", controller, "yes")
		if !strings.Contains(got, "'three'") || !strings.Contains(got, "'data'") {
			t.Errorf("the controller's warning is %q", got)
		}
		if got := set("PUT", group, "yes"); strings.Contains(got, "'three'") || !strings.Contains(got, "'data'") {
			t.Errorf("the group's warning is %q", got)
		}
		f.Must("PUT", dataPath+"/resource-connections/n1/n2",
			v1.VolumeModify{OverrideProps: map[string]string{keyTLS: "no"}})
		if got := set("PUT", dataPath, "yes"); !strings.Contains(got, "between 'n1' and 'n2'") {
			t.Errorf("the definition's warning is %q", got)
		}
	})
}

func TestSummaryFollowsTheKernels(t *testing.T) {
	run(t, 3, "three", func(t *testing.T, f *fixture) {
		expect := func(want string) {
			t.Helper()
			settle()
			if got := cluster.Get[v1.VolumeSummary](f, "/v1/volumes/data").ReplicationTLS; got != want {
				t.Errorf("the summary says %q about %v, want %q", got, f.connections(), want)
			}
		}
		f.leaveSwitchPending()
		expect("no")
		f.Node("n2").DRBD.SetTLSDaemon(simhost.TLSDaemonSupervised)
		expect("partly")
		f.Node("n3").DRBD.SetTLSDaemon(simhost.TLSDaemonSupervised)
		expect("yes")
		f.Node("n2").Stop()
		f.Node("n3").Stop()
		expect("unknown")
	})
}

// A canceled deletion could not bring the connections back, and the node that has opened the device would hang.
func TestDeletionIsRefusedIfItCouldNotBeCanceled(t *testing.T) {
	for name, correct := range map[string]func(*fixture){
		"daemon": func(f *fixture) { f.Node("n1").DRBD.SetTLSDaemon(simhost.TLSDaemonSupervised) },
		"property": func(f *fixture) {
			f.Must("PUT", dataPath, v1.VolumeModify{OverrideProps: map[string]string{keyTLS: "no"}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, 3, "three", func(_ *testing.T, f *fixture) {
				f.setTLS("yes")
				f.Node("n1").DRBD.SetTLSDaemon(simhost.TLSDaemonDead)
				settle()
				for _, path := range []string{dataPath, dataPath + "/resources"} {
					f.ExpectRejected("DELETE", path, nil, "'n1'", "tlshd is not running", keyTLS+" no")
				}
				f.expect("n1=n2 n1=n3 n2=n3")
				f.Must("DELETE", dataPath+"/resources/n3", nil) // it is not the last copy
				correct(f)
				settle()
				f.Must("DELETE", dataPath, nil)
			})
		})
	}
}

func TestConflictNamesTheChangedProperty(t *testing.T) {
	run(t, 3, "three", func(_ *testing.T, f *fixture) {
		const key = "DrbdOptions/Net/shared-secret"
		f.setTLS("yes")
		f.ExpectRejected("PUT", "/v1/resource-groups/three",
			v1.VolumeModify{OverrideProps: map[string]string{key: "hush"}}, "Property '"+key+"', set on resource group")
	})
}

func TestReplicaOnARevokedNodeIsNotUpToDate(t *testing.T) {
	run(t, 3, "three", func(t *testing.T, f *fixture) {
		f.revokeN2()
		if _, text := f.Call("GET", "/v1/volumes/data", nil); strings.Count(string(text), `"up to date"`) != 2 {
			t.Errorf("the volume is %s", text)
		}
	})
}
