package doctor_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// storagePair is a two-node cluster with resource "data" in a pool of a chosen kind. In split-brain tests,
// the data on victim is discarded and the data on survivor is kept.
type storagePair struct {
	*clustertest.Cluster
	// props are the properties of the resource definition.
	props                  map[string]string
	victim, survivor, pool string
	lvm                    map[string]*simhost.LVM
	zfs                    map[string]*simhost.ZFS
}

// splitBrainPair returns a storagePair whose nodes have both written while disconnected and can now reach
// each other again.
func splitBrainPair(t *testing.T, kind v1.ProviderKind, prepare ...func(*storagePair)) *storagePair {
	t.Helper()
	k := newStoragePair(t, kind, prepare...)
	k.WriteData("n1", "common")
	k.Network.Cut("n1", "n2")
	k.WriteData(k.victim, "discarded")
	k.WriteData(k.survivor, "kept")
	k.Network.Heal("n1", "n2")
	time.Sleep(time.Minute) // simulated time
	return k
}

// newStoragePair creates resource "data" on two nodes with the given kind of storage. The prepare functions
// run before any pool or resource is created.
func newStoragePair(t *testing.T, kind v1.ProviderKind, prepare ...func(*storagePair)) *storagePair {
	t.Helper()
	k := &storagePair{Cluster: clustertest.WithDRBD(t, 2), victim: "n1", survivor: "n2", pool: clustertest.PairPool}
	for _, f := range prepare {
		f(k)
	}
	k.lvm, k.zfs = k.CreatePair(kind, k.props)
	return k
}

func (k *storagePair) chooseSurvivor() (int, string) {
	status, resp := k.Call("PUT", doctorPath, v1.DoctorRequest{Survivor: k.survivor})
	return status, string(resp)
}

func (k *storagePair) snapshots() []v1.Snapshot {
	return cluster.Get[[]v1.Snapshot](k, "/v1/view/snapshots")
}

// snapshotData returns the data in the named snapshot on the victim, or "" if there is no such snapshot.
func (k *storagePair) snapshotData(name string) string {
	m := k.Node(k.victim).Machine
	for _, got := range []string{m.ReadFileContent("/pool/in/data_00000_"+name+".img", simhost.KeyUserData),
		k.lvm[k.victim].ReadVolumeContent("vg", "data_00000_"+name, simhost.KeyUserData),
		k.zfs[k.victim].ReadSnapshotContent("tank/data_00000@"+name, simhost.KeyUserData)} {
		if got != "" {
			return got
		}
	}
	return ""
}

func (k *storagePair) data(node string) string {
	return k.Node(node).Machine.ReadContent(clustertest.DRBDDevice, simhost.KeyUserData)
}

// TestVictimIsSnapshotted checks, for each kind of storage, that the victim's data is saved in a snapshot
// before DRBD discards it. The snapshot is listed, blocks the deletion of the definition, and can be deleted.
func TestVictimIsSnapshotted(t *testing.T) {
	for _, kind := range []v1.ProviderKind{v1.ProviderKindFileThin, v1.ProviderKindLvmThin, v1.ProviderKindZfs,
		v1.ProviderKindZfsThin} {
		t.Run(string(kind), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := splitBrainPair(t, kind)
				defer k.Close()
				_, plan := k.Call("PUT", doctorPath+"?dry_run=true", v1.DoctorRequest{Survivor: k.survivor})
				if !strings.Contains(string(plan), "before-heal-") ||
					strings.Contains(string(plan), "--discard-my-data") || len(k.snapshots()) > 0 {
					t.Errorf("dry run returned %s, with snapshots %+v", plan, k.snapshots())
				}
				k.Node(k.victim).Machine.ForgetCommands()
				rcs := k.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: k.survivor})
				awaitHealth(t, k.Cluster)
				k.ExpectReads("kept", "n1", "n2")
				list := k.snapshots()
				onVictimOnly := len(list) == 1 && slices.Equal(list[0].Nodes, []string{k.victim})
				if !onVictimOnly || !slices.Contains(list[0].Flags, "SUCCESSFUL") ||
					list[0].Snapshots[0].CreateTimestamp == 0 {
					t.Fatalf("snapshots %+v", list)
				}
				name := list[0].Name
				if !strings.HasPrefix(name, "before-heal-") || rcs[0].ObjRefs["Snapshot"] != name {
					t.Errorf("snapshot name = %s, response = %+v", name, rcs)
				}
				if got := k.snapshotData(name); got != "discarded" {
					t.Errorf("the snapshot holds %q", got)
				}
				var snapshotAt, discardAt int
				for i, c := range k.Node(k.victim).Machine.Changes() {
					switch line := fmt.Sprint(c); {
					case strings.Contains(line, name) && snapshotAt == 0:
						snapshotAt = i + 1
					case strings.Contains(line, "--discard-my-data"):
						discardAt = i + 1
					}
				}
				if snapshotAt == 0 || discardAt < snapshotAt {
					t.Errorf("the snapshot was change %d and the discard change %d, want the snapshot first",
						snapshotAt, discardAt)
				}
				k.ExpectRejected("DELETE", "/v1/resource-definitions/data", nil, "has snapshots")
				if kind == v1.ProviderKindZfs {
					k.Must("PUT", "/v1/resource-definitions/data",
						v1.ResourceDefinitionModify{
							OverrideProps: map[string]string{"StorDriver/Zfs/DeleteStrategy": "Delete"},
						})
					k.ExpectRejected("DELETE", "/v1/resource-definitions/data/resources/"+k.victim, nil,
						"depends on the volume", "snapshot delete", "StorDriver/Zfs/DeleteStrategy")
				}
				k.Must("DELETE", "/v1/resource-definitions/data/snapshots/"+name, nil)
				if got := k.snapshotData(name); got != "" || len(k.snapshots()) > 0 {
					t.Errorf("after its deletion, the snapshot holds %q; listed snapshots: %+v", got, k.snapshots())
				}
				k.Must("DELETE", "/v1/resource-definitions/data", nil)
				if left := cluster.Get[[]v1.ResourceDefinition](k, "/v1/resource-definitions"); len(left) > 0 {
					t.Errorf("leftover definitions: %+v", left)
				}
			})
		})
	}
}

// TestHealWithoutSnapshotSupport checks that on storage without snapshots, the user must explicitly accept
// the data loss, and that the error explains why.
func TestHealWithoutSnapshotSupport(t *testing.T) {
	for _, c := range []struct {
		name    string
		kind    v1.ProviderKind
		wantErr string
		prepare func(*storagePair)
	}{
		{"thick LVM", v1.ProviderKindLvm, "kind LVM", func(*storagePair) {}},
		{"ext4", v1.ProviderKindFileThin, "on ext4", func(k *storagePair) {
			for _, n := range []string{"n1", "n2"} {
				k.Node(n).Machine.MakeDir("/pool/in")
				k.Node(n).Machine.MountFS("/pool/in", simhost.FileSystem{Type: "ext4", CapacityBytes: 1 << 30})
			}
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				k := splitBrainPair(t, c.kind, c.prepare)
				defer k.Close()
				d := k.Diagnosis("data")
				if len(d.Choices) != 2 || len(d.Choices[0].NoSnapshot) != 1 ||
					!strings.Contains(d.Choices[0].Command, "--without-snapshot") {
					t.Errorf("choices %+v", d.Choices)
				}
				if status, resp := k.chooseSurvivor(); status < http.StatusBadRequest ||
					!strings.Contains(resp, c.wantErr) || !strings.Contains(resp, "--without-snapshot") {
					t.Errorf("the request returned %d: %s", status, resp)
				}
				time.Sleep(time.Minute)
				if k.data(k.victim) != "discarded" || len(k.snapshots()) > 0 {
					t.Errorf("%s has %q, snapshots %+v", k.victim, k.data(k.victim), k.snapshots())
				}
				k.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: k.survivor, WithoutSnapshot: true})
				awaitHealth(t, k.Cluster)
				k.ExpectReads("kept", "n1", "n2")
			})
		})
	}
}

// TestHealWaitsForSnapshot checks that nothing is discarded while the snapshot cannot be taken, even across a
// controller restart. The reason must be visible, and the repair must resume automatically.
func TestHealWaitsForSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindLvmThin)
		defer k.Close()
		k.lvm[k.victim].SetHealth("vg", "thin", "out_of_data")
		_, resp := k.chooseSurvivor()
		hasCause := strings.Contains(resp, "out of") || strings.Contains(resp, "full") ||
			strings.Contains(resp, "threshold")
		if !strings.Contains(resp, "before-heal-") || !hasCause {
			t.Errorf("the response does not state the cause: %s", resp)
		}
		k.StopController()
		k.StartController()
		time.Sleep(20 * time.Minute)
		d := k.Diagnosis("data")
		victimPending := len(d.Pending) == 1 && d.Pending[0].Node == k.victim
		if !victimPending || d.Pending[0].Phase != v1.DoctorPhaseSnapshot || d.Pending[0].WaitingFor == "" {
			t.Fatalf("pending %+v", d.Pending)
		}
		if got := k.data(k.victim); got != "discarded" || len(pendingRepairs(k.Cluster)) > 0 {
			t.Fatalf("%s has %q, with repair requests pending on %v", k.victim, got, pendingRepairs(k.Cluster))
		}
		found := false
		for _, e := range cluster.Get[[]v1.Explanation](k, "/v1/explain/resources/data") {
			found = found || (strings.Contains(e.Missing, "before-heal-") && e.Reason != "")
		}
		if !found {
			t.Error("the explanation does not say what the repair is waiting for")
		}
		k.lvm[k.victim].SetHealth("vg", "thin", "")
		time.Sleep(20 * time.Minute)
		awaitHealth(t, k.Cluster)
		k.ExpectReads("kept", "n1", "n2")
		if got := k.snapshotData(k.snapshots()[0].Name); got != "discarded" {
			t.Errorf("the snapshot holds %q", got)
		}
	})
}

// TestDeletingPendingSnapshotCancelsHeal checks that deleting the snapshot before it has been taken cancels
// the repair.
func TestDeletingPendingSnapshotCancelsHeal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindLvmThin)
		defer k.Close()
		k.lvm[k.victim].SetHealth("vg", "thin", "out_of_data")
		k.chooseSurvivor()
		name := k.snapshots()[0].Name
		k.Call("DELETE", "/v1/resource-definitions/data/snapshots/"+name, nil)
		k.lvm[k.victim].SetHealth("vg", "thin", "")
		time.Sleep(20 * time.Minute)
		d := k.Diagnosis("data")
		canceled := len(d.Pending) == 0 && len(k.snapshots()) == 0
		if !canceled || k.data(k.victim) != "discarded" || k.snapshotData(name) != "" {
			t.Errorf("pending %+v, snapshots %+v, %s has %q", d.Pending, k.snapshots(), k.victim, k.data(k.victim))
		}
	})
}

// TestHealStopsIfVictimIsModified checks that the victim's data is not discarded if the volume was used after
// the snapshot was requested, because the snapshot may be missing those writes.
func TestHealStopsIfVictimIsModified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindLvmThin)
		defer k.Close()
		k.lvm[k.victim].SetHealth("vg", "thin", "out_of_data")
		k.chooseSurvivor()
		if err := k.Node(k.victim).Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		k.lvm[k.victim].SetHealth("vg", "thin", "")
		time.Sleep(20 * time.Minute)
		if err := k.Node(k.victim).Machine.Release(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		time.Sleep(20 * time.Minute)
		if d := k.Diagnosis("data"); len(d.Pending) != 1 || d.Pending[0].Phase != v1.DoctorPhaseModified ||
			k.data(k.victim) != "discarded" {
			t.Fatalf("pending %+v, %s has %q", d.Pending, k.victim, k.data(k.victim))
		}
		k.WriteData(k.victim, "discarded, later")
		k.chooseSurvivor()
		awaitHealth(t, k.Cluster)
		k.ExpectReads("kept", "n1", "n2")
		last := k.snapshots()[len(k.snapshots())-1]
		if got := k.snapshotData(last.Name); got != "discarded, later" {
			t.Errorf("the last of %d snapshots holds %q", len(k.snapshots()), got)
		}
	})
}

// oldSatellite simulates a satellite version that predates snapshot support.
type oldSatellite struct{ link.Peer }

func (f oldSatellite) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	for i := range set.Resources {
		set.Resources[i].Snapshots = nil
	}
	return f.Peer.Apply(ctx, set)
}

// TestHealRequiresSnapshotCapableSatellite checks that a satellite that ignores snapshots is not assumed to
// have taken the snapshot.
func TestHealRequiresSnapshotCapableSatellite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindLvmThin, func(k *storagePair) {
			k.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer { return oldSatellite{p} }
		})
		defer k.Close()
		k.chooseSurvivor()
		time.Sleep(20 * time.Minute)
		d := k.Diagnosis("data")
		if len(d.Pending) != 1 || !strings.Contains(d.Pending[0].Correction, "upgrade") ||
			k.data(k.victim) != "discarded" {
			t.Errorf("pending %+v, %s has %q", d.Pending, k.victim, k.data(k.victim))
		}
	})
}

// TestSnapshotOutlivesItsReplica checks that a snapshot remains after its replica is deleted, and that it can
// then be deleted even while its node is offline.
func TestSnapshotOutlivesItsReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindLvmThin)
		defer k.Close()
		k.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: k.survivor})
		awaitHealth(t, k.Cluster)
		name := k.snapshots()[0].Name
		path := "/v1/resource-definitions/data/snapshots/" + name
		k.Must("DELETE", "/v1/resource-definitions/data/resources/"+k.victim, nil)
		time.Sleep(time.Minute)
		if _, ok := k.World().Resources.Get("data", k.victim); ok || k.snapshotData(name) != "discarded" {
			t.Fatalf("replica exists: %v; the snapshot holds %q", ok, k.snapshotData(name))
		}
		k.ExpectRejected("DELETE", "/v1/nodes/"+k.victim, nil, "snapshot")
		k.ExpectRejected("DELETE", "/v1/nodes/"+k.victim+"/storage-pools/"+k.pool, nil, "snapshots")
		k.StopController()
		k.StartController()
		k.Node(k.victim).Disconnect()
		time.Sleep(time.Minute)
		k.Must("DELETE", path, nil)
		if s := cluster.Get[v1.Snapshot](k, path); !slices.Contains(s.Flags, "DELETE") {
			t.Errorf("no tombstone: %+v", s)
		}
		k.Node(k.victim).AllowConnections()
		time.Sleep(2 * time.Minute)
		if status, body := k.Call("GET", path, nil); status != http.StatusNotFound || k.snapshotData(name) != "" {
			t.Errorf("GET returned %d: %s; the snapshot holds %q", status, body, k.snapshotData(name))
		}
		if rcs := k.Must("DELETE", path, nil); rcs[0].RetCode&^v1.MaskSnapshot&^v1.MaskDelete != v1.WarnNotFound {
			t.Errorf("deleting a nonexistent snapshot returned %+v", rcs)
		}
	})
}

// TestZFSVolumeRenamedForSnapshot checks that a ZFS replica can be deleted and recreated although its volume
// has a snapshot. The old volume is renamed and is destroyed together with the snapshot.
func TestZFSVolumeRenamedForSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindZfs)
		defer k.Close()
		k.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: k.survivor})
		awaitHealth(t, k.Cluster)
		name := k.snapshots()[0].Name
		v, _ := k.World().Resources.Get("data", k.victim)
		renamed := "tank/_deleted_data_00000_" + v.Volumes[0].UUID
		snapshotData := func() string {
			return k.zfs[k.victim].ReadSnapshotContent(renamed+"@"+name, simhost.KeyUserData)
		}
		time.Sleep(time.Minute) // until DRBD has reconnected
		k.Must("DELETE", "/v1/resource-definitions/data/resources/"+k.victim, nil)
		k.Must("POST", "/v1/resource-definitions/data/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest(k.victim, k.pool)})
		k.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		k.Node(k.victim).Stop()
		k.Node(k.victim).Start(k.Logger())
		time.Sleep(20 * time.Minute)
		if got := snapshotData(); got != "discarded" || k.data(k.victim) != "kept" || len(k.snapshots()) != 1 {
			t.Fatalf("the snapshot holds %q, the replica %q; snapshots %+v", got, k.data(k.victim), k.snapshots())
		}
		if st, _ := k.World().ResourceStatus.Get("data", k.victim); st == nil || st.Problem != nil {
			t.Errorf("replica status = %+v", st)
		}
		k.Must("DELETE", "/v1/resource-definitions/data/snapshots/"+name, nil)
		time.Sleep(time.Minute)
		left, err := k.Node(k.victim).Machine.Run(t.Context(),
			hostio.Command("zfs", "list", "-H", "-d", "2", "-t", "volume,snapshot", "-o", "name", "tank"))
		if err != nil || string(left.Stdout) != "tank/data_00000\n" || len(k.snapshots()) > 0 {
			t.Errorf("leftover datasets: %s, %v; snapshots %+v", left.Stdout, err, k.snapshots())
		}
		k.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
	})
}

// TestForeignSnapshotsDoNotBlockDeletion checks that snapshots taken by external tools do not block the
// deletion of a resource. The volume is renamed, and is destroyed after its last snapshot.
func TestForeignSnapshotsDoNotBlockDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindZfsThin)
		defer k.Close()
		zfs := func(args ...string) string {
			r, err := k.Node("n1").Machine.Run(t.Context(), hostio.Command(append([]string{"zfs"}, args...)...))
			if err != nil || r.ExitCode != 0 {
				t.Fatalf("%v: %s, %v", args, r.Stderr, err)
			}
			return string(r.Stdout)
		}
		list := func() string { return zfs("list", "-H", "-d", "2", "-t", "volume,snapshot", "-o", "name", "tank") }
		k.zfs["n1"].Snapshot("tank/data_00000", "autosnap_daily")
		k.Must("DELETE", "/v1/resource-definitions/data", nil)
		if k.World().Definitions.Len() > 0 {
			t.Fatal("the definition was not deleted")
		}
		k.Must("DELETE", "/v1/trash/data", nil)
		renamed, _, _ := strings.Cut(list(), "\n")
		if !strings.HasPrefix(renamed, "tank/_deleted_") ||
			list() != renamed+"\n"+renamed+"@autosnap_daily\n" {
			t.Fatalf("n1 has %s", list())
		}
		k.Node("n1").Stop()
		k.Node("n1").Start(k.Logger())
		time.Sleep(5 * time.Minute)
		zfs("destroy", renamed+"@autosnap_daily")
		time.Sleep(2 * time.Minute)
		if left := list(); left != "" {
			t.Errorf("leftover datasets: %s", left)
		}
	})
}

// TestSnapshotDeletionWaitsWithoutReplica checks that deleting a snapshot waits for the node even if the
// replica is already deleted, because scripts delete the definition immediately afterwards.
func TestSnapshotDeletionWaitsWithoutReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindFileThin)
		defer k.Close()
		k.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: k.survivor})
		awaitHealth(t, k.Cluster)
		name := k.snapshots()[0].Name
		k.Must("DELETE", "/v1/resource-definitions/data/resources/"+k.victim, nil)
		rcs := k.Must("DELETE", "/v1/resource-definitions/data/snapshots/"+name, nil)
		if len(rcs) != 2 || !strings.Contains(rcs[1].Message, k.victim) || rcs[1].ObjRefs["Node"] != k.victim {
			t.Errorf("response = %+v", rcs)
		}
		k.Must("DELETE", "/v1/resource-definitions/data", nil)
		if k.snapshotData(name) != "" || len(k.snapshots()) > 0 || k.World().Definitions.Len() > 0 {
			t.Errorf("leftover snapshots: %+v", k.snapshots())
		}
	})
}

// TestNodeLostRemovesSnapshots checks that declaring a node lost removes its snapshots from the database.
func TestNodeLostRemovesSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindZfsThin)
		defer k.Close()
		k.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: k.survivor})
		awaitHealth(t, k.Cluster)
		k.Node(k.victim).Disconnect()
		time.Sleep(time.Minute)
		k.Must("DELETE", "/v1/nodes/"+k.victim+"/lost", nil)
		if left := k.snapshots(); len(left) > 0 {
			t.Errorf("leftover snapshots: %+v", left)
		}
		k.Must("DELETE", "/v1/resource-definitions/data", nil)
	})
}

// TestHealWithoutReflinkSupport covers a file system whose missing reflink support is detected only when the
// snapshot is attempted. The repair waits and reports the reason, and the user can proceed without a
// snapshot.
func TestHealWithoutReflinkSupport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindFileThin, func(k *storagePair) {
			for _, n := range []string{"n1", "n2"} {
				k.Node(n).Machine.MakeDir("/pool/in")
				k.Node(n).Machine.MountFS("/pool/in", simhost.FileSystem{Type: "xfs", CapacityBytes: 1 << 30})
			}
		})
		defer k.Close()
		if status, resp := k.chooseSurvivor(); status < http.StatusBadRequest ||
			!strings.Contains(resp, "share blocks") {
			t.Errorf("the request returned %d: %s", status, resp)
		}
		time.Sleep(20 * time.Minute)
		d := k.Diagnosis("data")
		if len(d.Pending) != 1 || !strings.Contains(d.Pending[0].WaitingFor, "share blocks") ||
			!strings.Contains(d.Pending[0].Correction, "--without-snapshot") {
			t.Errorf("pending %+v", d.Pending)
		}
		name := k.snapshots()[0].Name
		k.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: k.survivor, WithoutSnapshot: true})
		awaitHealth(t, k.Cluster)
		k.ExpectReads("kept", "n1", "n2")
		time.Sleep(20 * time.Minute)
		if _, left := k.Node(k.victim).Machine.File("/pool/in/data_00000_" + name + ".img"); left ||
			len(k.snapshots()) > 0 {
			t.Errorf("leftovers: file %v, snapshots %+v", left, k.snapshots())
		}
	})
}

// TestHealSnapshotIncludesMetadata checks that external DRBD metadata is saved in the snapshot too.
func TestHealSnapshotIncludesMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := splitBrainPair(t, v1.ProviderKindLvmThin, func(k *storagePair) {
			k.props = map[string]string{"StorPoolNameDrbdMeta": "store"}
		})
		defer k.Close()
		k.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: k.survivor})
		awaitHealth(t, k.Cluster)
		name := k.snapshots()[0].Name
		var commands []string
		for _, c := range k.Node(k.victim).Machine.Commands() {
			if line := fmt.Sprint(c); strings.Contains(line, "--snapshot") {
				commands = append(commands, line)
			}
		}
		if len(commands) != 2 || !strings.Contains(commands[0], "vg/data_00000") ||
			!strings.Contains(commands[1], "data.meta_00000_"+name) {
			t.Errorf("snapshot commands = %q", commands)
		}
		k.Must("DELETE", "/v1/resource-definitions/data/snapshots/"+name, nil)
		k.Must("DELETE", "/v1/resource-definitions/data", nil)
	})
}

// TestEveryVictimIsSnapshotted checks that each of several victims discards its data as soon as its own
// snapshot exists. A victim that cannot take its snapshot does not block the others.
func TestEveryVictimIsSnapshotted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		pairs := [][2]string{{"n1", "n2"}, {"n1", "n3"}, {"n2", "n3"}}
		c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{OverrideProps: map[string]string{
			"DrbdOptions/auto-quorum":     "disabled",
			"DrbdOptions/Resource/quorum": "off",
		}})
		for _, p := range pairs {
			c.Network.Cut(p[0], p[1])
		}
		for _, n := range []string{"n1", "n2", "n3"} {
			c.WriteData(n, "from "+n)
		}
		for _, p := range pairs {
			c.Network.Heal(p[0], p[1])
		}
		time.Sleep(time.Minute)
		c.Node("n3").Machine.Fill("/pool", 0)
		c.Call("PUT", doctorPath, v1.DoctorRequest{Survivor: "n2"})
		time.Sleep(20 * time.Minute)
		data := func(n string) string {
			return c.Node(n).Machine.ReadContent(clustertest.DRBDDevice, simhost.KeyUserData)
		}
		if data("n1") != "from n2" || data("n3") != "from n3" {
			t.Errorf("n1 has %q, n3 has %q", data("n1"), data("n3"))
		}
		if d := c.Diagnosis("data"); len(d.Pending) != 1 || d.Pending[0].Node != "n3" {
			t.Errorf("pending %+v", d.Pending)
		}
		c.Node("n3").Machine.Fill("/pool", 1<<30)
		time.Sleep(20 * time.Minute)
		awaitHealth(t, c)
		list := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots")
		if len(list) != 1 || len(list[0].Nodes) != 2 || !slices.Contains(list[0].Flags, "SUCCESSFUL") {
			t.Fatalf("snapshots %+v", list)
		}
		for _, n := range []string{"n1", "n3"} {
			if got := c.Node(n).Machine.ReadFileContent("/pool/data_00000_"+list[0].Name+".img",
				simhost.KeyUserData); got != "from "+n || data(n) != "from n2" {
				t.Errorf("%s has %q, its snapshot %q", n, data(n), got)
			}
		}
	})
}
