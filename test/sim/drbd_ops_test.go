package sim_test

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

const (
	passphrasePath = "/v1/encryption/passphrase"
	passphrase     = "a passphrase that only the user knows"
)

// randomGroup picks a resource group, usually "grp".
func (s *simulation) randomGroup() string {
	if s.replicated && s.rnd.IntN(6) == 0 {
		return "other"
	}
	return "grp"
}

// layerList returns the layer list for requests. It is nil in replicated runs, where the definition
// determines the layers.
func (s *simulation) layerList() []v1.LayerType {
	if s.replicated {
		return nil
	}
	return storageOnly
}

// replicaExpectation returns what an acknowledged request guarantees about a replica. In replicated runs it
// guarantees nothing, because background workers may move the replica later.
func (s *simulation) replicaExpectation(key, value string) map[string]string {
	if s.replicated {
		return nil
	}
	return map[string]string{key: value}
}

func (s *simulation) replicatedOps() []weightedOp {
	return []weightedOp{{9, s.toggleDiskless}, {9, s.toggleDiskful}, {6, s.migrate}, {4, s.createDiskless},
		{3, s.deactivateOrActivate},
		{4, s.evacuateOrRestore}, {2, s.setAutoTiebreaker}, {6, s.resize}, {4, s.createVolume}}
}

func (s *simulation) replicaPath(n, node string) string {
	return "/v1/resource-definitions/" + n + "/resources/" + node
}

// randomReplica picks a resource name and a node, usually those of an existing replica.
func (s *simulation) randomReplica() (name, node string) {
	var all []*model.Resource
	if w := s.watcher.world(); w != nil && s.rnd.IntN(3) > 0 {
		for r := range w.Resources.All {
			if r.DRBD != nil {
				all = append(all, r)
			}
		}
	}
	if len(all) == 0 {
		return s.randomName(), s.randomNode()
	}
	r := all[s.rnd.IntN(len(all))]
	return r.Definition, r.Node
}

func (s *simulation) replicaOp(method, suffix string) op {
	n, node := s.randomReplica()
	return op{method: method, path: s.replicaPath(n, node) + suffix, affects: []string{ledgerKey("res", n, "*")}}
}

func (s *simulation) toggleDiskless() op { return s.replicaOp("PUT", "/toggle-disk/diskless") }

func (s *simulation) toggleDiskful() op {
	suffix := "/toggle-disk/diskful"
	if s.rnd.IntN(3) > 0 {
		suffix += "/" + s.randomPoolName()
	}
	return s.replicaOp("PUT", suffix)
}

// doAndUndo starts an operation and then its opposite before the first has finished.
func (s *simulation) doAndUndo() {
	do, undo := s.oppositeOps()
	for range 1 + s.rnd.IntN(3) {
		s.callInBackground(do)
		s.sleepMillis(s.rnd.IntN(2) * s.rnd.IntN(3000))
		if s.rnd.IntN(2) == 0 {
			s.randomFault()
		}
		s.callInBackground(undo)
		s.sleepMillis(s.rnd.IntN(2) * s.rnd.IntN(3000))
	}
}

// oppositeOps returns two operations, of which the second undoes the first.
func (s *simulation) oppositeOps() (do, undo op) {
	n, node := s.randomReplica()
	newOp := func(method, path string, body any) op {
		return op{method: method, path: path, body: body, affects: []string{ledgerKey("res", n, "*")}}
	}
	path, nr := s.replicaPath(n, node), int32(s.rnd.IntN(2))
	volumes := "/v1/resource-definitions/" + n + "/volume-definitions"
	switch s.rnd.IntN(9) {
	case 0, 1, 2:
		return newOp("DELETE", path, nil), newOp("POST", path, v1.ResourceCreate{Resource: &v1.Resource{}})
	case 3:
		return newOp("POST", path+"/deactivate", nil), newOp("POST", path+"/activate", nil)
	case 4:
		return s.deleteVolumeOf(n, int(nr)), op{"POST", volumes,
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{
				VolumeNumber: &nr,
				SizeKiB:      s.randomSizeKiB(),
			}},
			nil, []string{ledgerKey("size", n, strconv.Itoa(int(nr)))}}
	}
	return newOp("PUT", path+"/toggle-disk/diskless", nil), newOp("PUT", path+"/toggle-disk/diskful", nil)
}

func (s *simulation) migrate() op {
	return s.replicaOp("PUT", "/migrate-disk/"+s.randomNode()+"/"+s.randomPoolName())
}

func (s *simulation) createDiskless() op {
	o := s.replicaOp("POST", "")
	o.body = v1.ResourceCreate{Resource: &v1.Resource{Flags: []string{"DRBD_DISKLESS"}}}
	return o
}

// setAutoTiebreaker enables or disables the automatic tiebreaker of a definition.
func (s *simulation) setAutoTiebreaker() op {
	props := map[string]string{"DrbdOptions/auto-add-quorum-tiebreaker": []string{"true", "false"}[s.rnd.IntN(2)]}
	n := s.randomName()
	return op{
		method:  "PUT",
		path:    "/v1/resource-definitions/" + n,
		body:    v1.ResourceDefinitionModify{OverrideProps: props},
		affects: []string{ledgerKey("res", n, "*")},
	}
}

func (s *simulation) enterPassphrase() op {
	return op{method: "PATCH", path: passphrasePath, body: passphrase}
}

// unlockMasterKey enters the passphrase until it is accepted.
func (s *simulation) unlockMasterKey() {
	for range 10 {
		if !s.encrypted && !hasOperations(s.seed) {
			return
		}
		s.call(s.enterPassphrase())
		if _, unlocked := s.c.World().MasterKey(); unlocked {
			return
		}
		s.sleepMillis(1000)
	}
}

func (s *simulation) replicatedFaults() []weightedFault {
	return []weightedFault{{8, "replication partition", s.partitionReplication}, {3, "replication healed", func() {
		s.c.Network.HealAll()
	}}, {3, "host down", s.powerOffHost},
		{4, "slow resync", func() { s.c.Network.HoldResync(s.rnd.IntN(2) == 0) }}, {3, "failed disk", s.failDisk}}
}

// partitionReplication cuts the replication link between two nodes, or between one node and all others.
func (s *simulation) partitionReplication() {
	a, b := s.randomNode(), s.randomNode()
	if a == b {
		s.journal.logf("network: %s is isolated", a)
		s.c.Network.Isolate(a)
		return
	}
	s.journal.logf("network: the link between %s and %s is cut", a, b)
	s.c.Network.Cut(a, b)
}

// powerOffHost cuts the power of a host. The host is restarted some steps later.
func (s *simulation) powerOffHost() {
	m := s.randomMachine()
	s.journal.logf("host %s is down", m.Name)
	m.Machine.PowerLoss(s.rnd.IntN(4) - 1)
}

// failDisk makes a DRBD backing disk fail once.
func (s *simulation) failDisk() {
	m := s.randomMachine()
	if running := m.DRBD.ResourceNames(); len(running) > 0 {
		r := running[s.rnd.IntN(len(running))]
		s.journal.logf("host %s: the disk of %s fails", m.Name, r)
		m.DRBD.FailDisk(r, 0)
	}
}

// reinstall wipes everything except the disks from a lost host.
func (s *simulation) reinstall(m *machine) {
	m.Stop()
	m.Machine.PowerLoss(-1)
	for _, pattern := range []string{resDir + "/*.res", resDir + "/.backup/*.res", gatewayconf.Dir + "/*"} {
		for _, f := range m.glob(pattern) {
			m.Machine.Unlink(f)
		}
	}
	s.restartSatellite(m)
}

// clearSkipDisk clears SkipDisk on all replicas, as a user does after replacing the failed disks.
func (s *simulation) clearSkipDisk() {
	for r := range s.c.World().Resources.All {
		if r.Props[replica.KeySkipDisk] != "" && r.Deleting == nil {
			s.call(op{
				method: "PUT",
				path:   s.replicaPath(r.Definition, r.Node),
				body:   v1.ResourceModify{DeleteProps: []string{replica.KeySkipDisk}},
			})
		}
	}
}

// deleteInconsistentReplicas deletes the Inconsistent replicas of a resource if a peer's disk stays detached
// because of them. A user who has no other source for the data would do the same.
func (s *simulation) deleteInconsistentReplicas() {
	for d := range s.c.World().Definitions.All {
		var inconsistent []string
		diskDetached := false
		for r := range s.c.World().Resources.Under(d.Name) {
			st, ok := s.c.World().ResourceStatus.Get(r.Definition, r.Node)
			diskDetached = diskDetached ||
				(ok && strings.Contains(st.Activity,
					"stays detached, because other replicas may have received newer data"))
			if ok && slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool {
				return v.DiskState == "Inconsistent"
			}) {
				inconsistent = append(inconsistent, r.Node)
			}
		}
		for _, node := range inconsistent {
			if diskDetached {
				s.call(op{
					method:  "DELETE",
					path:    s.replicaPath(d.Name, node),
					affects: []string{ledgerKey("res", d.Name, "*")},
				})
			}
		}
	}
}

// acceptOutdatedSurvivors accepts the doctor's choices that discard no replica, for resources with an
// Outdated disk. A user would do the same if the Outdated replica is the last one with a disk, which happens
// if its node could not reach the Primary.
func (s *simulation) acceptOutdatedSurvivors() {
	for d := range s.c.World().Definitions.All {
		outdated := false
		for r := range s.c.World().Resources.Under(d.Name) {
			st, ok := s.c.World().ResourceStatus.Get(r.Definition, r.Node)
			outdated = outdated || (ok && slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool {
				return v.DiskState == "Outdated"
			}))
		}
		if !outdated {
			continue
		}
		doctor := "/v1/resource-definitions/" + d.Name + "/doctor"
		var diagnosis v1.Diagnosis
		if _, data := s.c.Call("GET", doctor, nil); json.Unmarshal(data, &diagnosis) != nil {
			continue
		}
		for _, c := range diagnosis.Choices {
			if len(c.Victims) == 0 {
				s.call(op{method: "PUT", path: doctor, body: v1.DoctorRequest{Survivor: c.Survivor}})
			}
		}
	}
}
