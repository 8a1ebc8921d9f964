package faults_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// migration is a cluster in which the source has opened resource "data" first, and the target second. The source's
// name sorts last, so that no test passes by the tiebreak.
type migration struct {
	*clustertest.Cluster
	t     *testing.T
	disks map[string]string
}

const source, target, third = "n3", "n2", "n1"

// runMigrations runs a test with three disks, and with each node diskless in turn. Hypervisors' drivers set the
// option permanently, as these tests do.
func runMigrations(t *testing.T, test func(migration)) {
	t.Helper()
	for _, diskless := range []string{"none", source, target, third} {
		t.Run("diskless "+diskless, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := migration{t: t}
				if diskless == "none" {
					m.Cluster, _ = clustertest.WithThreeReplicas(t, 3)
				} else {
					m.Cluster = clustertest.WithDisklessReplica(t, diskless)
				}
				defer m.Close()
				m.disks = m.DiskStates("data")
				m.Must("PUT", dataPath, v1.ResourceDefinitionModify{
					OverrideProps: map[string]string{"DrbdOptions/Net/allow-two-primaries": "yes"}})
				m.HoldOpen(source)
				m.HoldOpen(target)
				m.WriteData(source, "old")
				test(m)
			})
		})
	}
}

func (m migration) expectWrite(node string, want error) {
	m.t.Helper()
	err := m.Node(node).Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "by "+node)
	if !errors.Is(err, want) {
		m.t.Fatalf("a write on %s returns %v, want %v", node, err, want)
	}
}

// expectDemotion checks that a node's writes fail instead of waiting.
func (m migration) expectDemotion(node string) {
	m.t.Helper()
	err := m.Node(node).Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "lost")
	if err == nil || errors.Is(err, simhost.ErrSuspended) {
		m.t.Fatalf("a write on %s returns %v, want a failure", node, err)
	}
}

func (m migration) release(node string) {
	m.t.Helper()
	if err := m.Node(node).Machine.Release(clustertest.DRBDDevice); err != nil {
		m.t.Fatal(err)
	}
}

// expectRecovery heals the network, and checks that all replicas get the data that a node has written.
func (m migration) expectRecovery(writer string) {
	m.t.Helper()
	m.Network.HealAll()
	time.Sleep(2 * time.Minute)
	m.AwaitDisks("data", m.disks)
	m.release(writer)
	m.ExpectReads("by "+writer, source, target, third)
}

func TestSourceContinuesAfterTheLinkToTheTargetIsLost(t *testing.T) {
	runMigrations(t, func(m migration) {
		m.Network.Cut(source, target)
		m.expectWrite(source, simhost.ErrSuspended)
		m.expectWrite(target, simhost.ErrSuspended)
		time.Sleep(15 * time.Second)
		m.expectWrite(source, nil)
		m.expectDemotion(target)
		m.release(target)
		m.expectRecovery(source)
	})
}

func TestBothPrimariesContinueAfterAShortOutage(t *testing.T) {
	runMigrations(t, func(m migration) {
		m.Network.Cut(source, target)
		time.Sleep(5 * time.Second)
		m.Network.HealAll()
		time.Sleep(time.Minute)
		m.expectWrite(source, nil)
		m.expectWrite(target, nil)
	})
}

func TestPrimaryContinuesAfterTheOtherHasLostPower(t *testing.T) {
	for lost, survivor := range map[string]string{source: target, target: source} {
		t.Run(lost, func(t *testing.T) {
			runMigrations(t, func(m migration) {
				m.PowerOff(lost)
				time.Sleep(15 * time.Second)
				m.expectWrite(survivor, nil)
				m.PowerOn(lost)
				m.expectRecovery(survivor)
			})
		})
	}
}

func TestTargetContinuesIfTheSourceHasNoQuorum(t *testing.T) {
	runMigrations(t, func(m migration) {
		m.Network.Isolate(source)
		time.Sleep(time.Minute)
		m.expectWrite(target, nil)
		m.expectDemotion(source)
		m.release(source)
		m.expectRecovery(target)
	})
}

func TestTargetCanReopenAfterTheSourceHasLostPower(t *testing.T) {
	runMigrations(t, func(m migration) {
		m.Node(source).Machine.PowerLoss(0)
		m.release(target)
		m.PowerOff(source)
		time.Sleep(15 * time.Second)
		m.HoldOpen(target)
		m.ExpectReads("old", target)
	})
}

func TestOnlyTheSourceContinuesWithoutAController(t *testing.T) {
	runMigrations(t, func(m migration) {
		m.StopController()
		m.Network.Cut(source, target)
		time.Sleep(35 * time.Second)
		m.expectWrite(source, nil)
		time.Sleep(time.Hour)
		m.expectWrite(target, simhost.ErrSuspended)
		m.release(source)
		m.StartController()
		time.Sleep(time.Minute)
		m.expectDemotion(target)
		m.release(target)
		m.HoldOpen(source)
		m.expectRecovery(source)
	})
}

func TestPrimaryContinuesAfterTheOtherHasFailedWithTheController(t *testing.T) {
	for lost, survivor := range map[string]string{source: target, target: source} {
		t.Run(lost, func(t *testing.T) {
			runMigrations(t, func(m migration) {
				m.StopController()
				m.PowerOff(lost)
				time.Sleep(15 * time.Second)
				m.expectWrite(survivor, nil)
				m.StartController()
				m.PowerOn(lost)
				m.expectRecovery(survivor)
			})
		})
	}
}

func TestTargetContinuesWithANumericQuorumAndNoController(t *testing.T) {
	runMigrations(t, func(m migration) {
		if m.disks[target] != "UpToDate" || m.disks[third] != "UpToDate" {
			return // two disks must remain
		}
		m.Must("PUT", dataPath, v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"DrbdOptions/Resource/quorum": "2"}})
		m.StopController()
		m.PowerOff(source)
		time.Sleep(15 * time.Second)
		m.expectWrite(target, nil)
	})
}

func TestTargetContinuesAfterTheSourceHasFailedIfItsKernelLogIsOverwritten(t *testing.T) {
	runMigrations(t, func(m migration) {
		m.PowerOff(source)
		m.Node(target).DRBD.ClearLog()
		time.Sleep(35 * time.Second)
		m.expectWrite(target, nil)
	})
}

func TestTargetDoesNotContinueFromOlderDataAfterTheSourceHasFailed(t *testing.T) {
	for _, hasLog := range []bool{true, false} {
		t.Run(fmt.Sprint("kernel log ", hasLog), func(t *testing.T) {
			runMigrations(t, func(m migration) {
				m.StopController()
				m.Network.Cut(source, target)
				if !hasLog {
					m.Node(target).DRBD.ClearLog()
				}
				time.Sleep(35 * time.Second)
				m.expectWrite(source, nil)
				m.PowerOff(source)
				m.StartController()
				time.Sleep(10 * time.Minute)
				if !hasLog {
					m.expectWrite(target, simhost.ErrSuspended)
					return
				}
				m.expectDemotion(target)
				m.release(target)
				m.Network.HealAll()
				m.PowerOn(source)
				time.Sleep(2 * time.Minute)
				m.ExpectReads("by "+source, source, target, third)
			})
		})
	}
}

// The target would take a failure of the source at this time as a reason to continue.
func TestSourceDoesNotContinueEarlyBesideASilentTarget(t *testing.T) {
	runMigrations(t, func(m migration) {
		m.Node(target).Stop()
		m.Network.Cut(source, target)
		time.Sleep(25 * time.Second)
		m.expectWrite(source, simhost.ErrSuspended)
		time.Sleep(10 * time.Second)
		m.expectWrite(source, nil)
	})
}

func TestTargetYieldsToASilentSourceThatHasContinued(t *testing.T) {
	for _, silent := range [][]string{{source}, {source, third}} {
		t.Run(fmt.Sprint(silent), func(t *testing.T) {
			runMigrations(t, func(m migration) {
				m.StopController()
				m.Network.Cut(source, target)
				time.Sleep(35 * time.Second)
				m.expectWrite(source, nil)
				m.release(source)
				for _, node := range silent {
					m.Node(node).Stop()
				}
				m.StartController()
				time.Sleep(10 * time.Minute)
				m.expectDemotion(target)
			})
		})
	}
}

func TestWithoutQuorumTheTargetDoesNotContinueBesideASilentSource(t *testing.T) {
	runMigrations(t, func(m migration) {
		m.Must("PUT", dataPath, v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"DrbdOptions/Resource/quorum": "off"}})
		m.Node(source).Stop()
		m.Network.Isolate(source)
		time.Sleep(time.Minute)
		m.expectDemotion(target)
		m.release(target)
		time.Sleep(time.Second)
		m.expectWrite(target, nil)
	})
}

func TestWithoutQuorumASourceThatHasForgottenItsRankKeepsItsRole(t *testing.T) {
	runMigrations(t, func(m migration) {
		m.Must("PUT", dataPath, v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"DrbdOptions/Resource/quorum": "off"}})
		m.Node(source).Stop()
		m.Node(source).Start(m.Logger())
		time.Sleep(time.Minute)
		m.PowerOff(target)
		time.Sleep(time.Minute)
		m.expectWrite(source, simhost.ErrSuspended)
	})
}

func TestWithoutQuorumTheTargetCanReopenAfterTheSourceHasFailed(t *testing.T) {
	for _, hasController := range []bool{true, false} {
		t.Run(fmt.Sprint("controller ", hasController), func(t *testing.T) {
			runMigrations(t, func(m migration) {
				m.Must("PUT", dataPath, v1.ResourceDefinitionModify{
					OverrideProps: map[string]string{"DrbdOptions/Resource/quorum": "off"}})
				if !hasController {
					m.StopController()
				}
				m.PowerOff(source)
				time.Sleep(35 * time.Second)
				m.expectDemotion(target)
				m.release(target)
				m.HoldOpen(target)
				m.ExpectReads("old", target)
				m.expectWrite(target, nil)
			})
		})
	}
}

func TestSnapshotDoesNotEndTheSuspension(t *testing.T) {
	runMigrations(t, func(m migration) {
		m.ExpectRejected("POST", dataPath+"/snapshots", v1.Snapshot{Name: "s1"}, "two nodes")
		m.Network.Cut(source, target)
		time.Sleep(2 * time.Second)
		m.ExpectRejected("POST", dataPath+"/snapshots", v1.Snapshot{Name: "s1"})
		m.expectWrite(target, simhost.ErrSuspended)
	})
}

func TestSinglePrimaryIsNotSuspendedAfterAMigration(t *testing.T) {
	runMigrations(t, func(m migration) {
		m.release(source)
		time.Sleep(time.Second)
		m.Network.Isolate(source)
		m.expectWrite(target, nil)
	})
}
