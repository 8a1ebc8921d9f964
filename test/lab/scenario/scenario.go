// Package scenario contains the scenarios that run on the VMs of package vm, one subject per file. The "lab/"
// scenarios test the lab itself; the others test Holdfast.
//
// Each scenario gets fresh VMs, so scenarios cannot affect each other. Scenarios wait for states, never for a
// fixed time. They use the binaries as a user would and must not import Holdfast's internal packages.
package scenario

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// Scenario is one test that runs on a set of VMs.
type Scenario struct {
	Name string
	// Nodes is the number of VMs, or 0 for vm.DefaultNodes.
	Nodes int
	// Suite is the release of Debian that the scenario needs, or empty for the default.
	Suite string
	// Modules lists the out-of-tree kernel modules that the user must provide.
	Modules []string
	// NewUtils is true if the user must provide drbd-utils that are newer than Debian's.
	NewUtils bool
	// Binaries is true if the scenario needs the Holdfast binaries.
	Binaries bool
	// Targets lists the make targets that build what else the scenario needs.
	Targets []string
	// Unbounded exempts a scenario from the lab's time limit, because it has timeouts of its own.
	Unbounded bool
	Run       func(ctx context.Context, t *testing.T, l *vm.Lab)
}

// All returns the scenarios in the order in which they run.
func All() []Scenario {
	drbd := []string{"drbd", "drbd_transport_tcp"}
	release := []string{"packages", "dist"}
	return slices.Concat(labScenarios(drbd), []Scenario{
		{Name: "holdfast/spawn-grow-delete", Binaries: true, Run: spawnGrowDelete},
		{Name: "holdfast/install-cluster", Modules: drbd, Targets: release, Run: installCluster(1)},
		{Name: "holdfast/install-three-controllers", Modules: drbd, Targets: release, Run: installCluster(3)},
		{Name: "holdfast/one-host", Modules: drbd, Targets: release, Run: oneHost},
		{Name: "holdfast/one-host-disk", Modules: drbd, Targets: release, Run: oneHostDisk},
		{Name: "holdfast/how-to-guides", Modules: drbd, Targets: release, Unbounded: true, Run: howToGuides},
		{Name: "holdfast/device-pools", Binaries: true, Run: devicePools},
		{Name: "holdfast/raid-pools", Binaries: true, Run: raidPools},
		{Name: "holdfast/raid-levels", Nodes: 1, Binaries: true, Run: stripedRAID},
		{Name: "holdfast/vdo-missing", Nodes: 1, Binaries: true, Run: vdoMissing},
		{Name: "holdfast/vdo-pool", Nodes: 1, Suite: vm.NewSuite, Binaries: true, Run: vdoPool},
		{Name: "holdfast/zfs-pools", Modules: []string{"spl", "zfs"}, Binaries: true, Run: zfsPools},
		{Name: "holdfast/zfs-shipped", Modules: []string{"spl", "zfs"}, Binaries: true, Run: zfsShipped},
		{Name: "holdfast/power-off-of-one-node", Binaries: true, Run: powerOffOne},
		{Name: "holdfast/power-off-of-all-nodes", Binaries: true, Run: powerOffAll},
		{Name: "holdfast/foreign-objects-untouched", Binaries: true, Run: foreignUntouched},
		{Name: "holdfast/clock-and-volume-group", Binaries: true, Run: clockAndGroup},
	}, replicatedScenarios(drbd), zoneScenarios(drbd), networkScenarios(drbd), featureScenarios(drbd),
		snapshotScenarios(drbd), gatewayScenarios(drbd))
}

func replicatedScenarios(drbd []string) []Scenario {
	return []Scenario{
		{Name: "replicated/failover", Modules: drbd, Binaries: true, Run: failover},
		{Name: "replicated/quorum-lost-and-regained", Modules: drbd, Binaries: true, Run: quorumLost},
		{Name: "replicated/quorum-loss-reported", Modules: drbd, Binaries: true, Run: quorumLossReported},
		{Name: "replicated/toggle-and-migrate-under-load", Modules: drbd, Binaries: true, Run: toggleMigrate},
		{Name: "replicated/toggle-repeatedly", Modules: drbd, Binaries: true, Run: toggleRepeatedly},
		{Name: "replicated/toggle-in-use", Modules: drbd, Binaries: true, Run: toggleInUse},
		{Name: "replicated/volume-added-in-use", Modules: drbd, Binaries: true, Run: volumeAddedInUse},
		{Name: "replicated/unfinished-volume", Modules: drbd, Binaries: true, Run: unfinishedVolume},
		{Name: "replicated/volume-added-while-connecting", Modules: drbd, Binaries: true,
			Run: volumeAddedWhileConnecting},
		{Name: "replicated/encrypted-volume-added", Modules: drbd, Binaries: true, Run: encryptedVolumeAdded},
		{Name: "replicated/diskless-without-size", Modules: drbd, Binaries: true, Run: disklessWithoutSize},
		writtenAtOnce(1), writtenAtOnce(2), writtenAtOnce(3), writtenAtOnce(4), writtenAtOnce(5),
		{Name: "replicated/volume-added-while-isolated", Modules: drbd, Binaries: true, Run: volumeAddedWhileIsolated},
		{Name: "replicated/stale-replica-alone", Modules: drbd, Binaries: true, Run: staleReplicaAlone},
		{Name: "replicated/stale-disk-after-move", Modules: drbd, Binaries: true, Run: staleDiskAfterMove},
		{Name: "replicated/stale-disk-activated-first", Nodes: 2, Modules: drbd, Binaries: true,
			Run: staleDiskActivatedFirst},
		{Name: "replicated/last-uptodate-deleted", Modules: drbd, Binaries: true, Run: lastUpToDateDeleted},
		{Name: "replicated/last-uptodate-lost", Modules: drbd, Binaries: true, Run: lastUpToDateLost},
		{Name: "replicated/initial-source-lost", Modules: drbd, Binaries: true, Run: initialSourceLost},
		{Name: "replicated/former-disk", Modules: drbd, Binaries: true, Run: formerDisk},
		{Name: "replicated/former-diskless", Modules: drbd, Binaries: true, Run: formerDiskless},
		{Name: "replicated/replica-added-satellite-down", Modules: drbd, Binaries: true,
			Run: replicaAddedSatelliteDown},
		{Name: "replicated/replica-added-node-isolated", Modules: drbd, Binaries: true, Run: replicaAddedNodeIsolated},
		{Name: "replicated/replicas-added-under-quorum", Modules: drbd, Binaries: true, Run: replicasAddedUnderQuorum},
		{Name: "replicated/sole-disk-gets-peers", Modules: drbd, Binaries: true, Run: soleDiskGetsPeers},
		{Name: "replicated/replacements-while-offline", Nodes: 4, Modules: drbd, Binaries: true,
			Run: replacementsWhileOffline},
		{Name: "replicated/stays-outdated", Modules: drbd, Binaries: true, Run: staysOutdated},
		{Name: "replicated/failed-disk", Modules: drbd, Binaries: true, Run: failedDisk},
		{Name: "replicated/dead-idle-disk", Modules: drbd, Binaries: true, Run: deadIdleDisk},
		{Name: "replicated/power-cut-during-resync", Modules: drbd, Binaries: true, Run: powerCutDuringResync},
		{Name: "replicated/write-during-paused-resync", Modules: drbd, Binaries: true, Run: writeDuringPausedResync},
		{Name: "replicated/isolated-primary", Modules: drbd, Binaries: true, Run: isolatedPrimary},
		{Name: "replicated/grow-under-load", Modules: drbd, Binaries: true, Run: growUnderLoad},
		{Name: "replicated/twenty-at-once", Modules: drbd, Binaries: true, Run: spawnTwenty},
		{Name: "replicated/daemons-killed-under-load", Modules: drbd, Binaries: true, Run: daemonsKilled},
		{Name: "replicated/disk-failure", Modules: drbd, Binaries: true, Run: diskFailure},
		{Name: "bench/scrub", Nodes: 2, Modules: drbd, Binaries: true, Run: benchScrub},
		{Name: "replicated/trash", Modules: drbd, Binaries: true, Run: trashAndExtension},
		{Name: "replicated/trash-pressure", Modules: drbd, Binaries: true, Run: trashUnderPressure},
		{Name: "replicated/drain-and-rebalance", Nodes: 4, Modules: drbd, Binaries: true, Run: drainAndRebalance},
		{Name: "replicated/disk-replaced", Modules: drbd, Binaries: true, Run: diskReplaced},
		{Name: "replicated/rolling-restart", Modules: drbd, Binaries: true, Run: rollingRestart},
		{Name: "replicated/tools-upgrade", Modules: drbd, NewUtils: true, Binaries: true, Run: toolsUpgrade},
		{Name: "replicated/controller-disk-wiped", Modules: drbd, Binaries: true, Run: controllerDiskWiped},
		{Name: "replicated/old-database", Nodes: 4, Modules: drbd, Binaries: true, Run: oldDatabase},
		{Name: "replicated/controller-killed-in-workflows", Modules: drbd, Binaries: true, Run: controllerKilled},
	}
}

func featureScenarios(drbd []string) []Scenario {
	return slices.Concat([]Scenario{
		{Name: "backups/node-killed-in-the-middle", Modules: drbd, Binaries: true, Run: backupUnderLoad},
		{Name: "backups/zfs-streams", Nodes: 2, Modules: []string{"spl", "zfs"}, Binaries: true, Run: zfsBackups},
		{Name: "backups/to-another-cluster", Nodes: 2, Modules: drbd, Binaries: true, Run: backupToAnotherCluster},
		{Name: "backups/second-site", Nodes: 2, Modules: drbd, Binaries: true, Run: secondSite},
		{Name: "backups/restore-all", Nodes: 2, Modules: drbd, Binaries: true, Run: restoreEverything},
		{Name: "backups/incremental-reads", Nodes: 2, Modules: drbd, Binaries: true, Run: incrementalReads},
		{Name: "monitoring/latency-source", Nodes: 2, Modules: drbd, Binaries: true, Run: findLatencySource},
		{Name: "backups/fifty-at-once", Binaries: true, Run: fiftyBackups},
		{Name: "replicated/adopt-from-linstor", Modules: drbd, Binaries: true, Targets: []string{"dist"},
			Run: adoptFromLinstor},
		{Name: "kubernetes/ha-agent-decides", Modules: drbd, Binaries: true, Targets: []string{"kubernetes"},
			Run: haAgentDecides},
		{Name: "kubernetes/satellite-image", Nodes: 2, Modules: drbd, Binaries: true, Targets: []string{"images"},
			Run: satelliteImage},
		{Name: "tls/under-load", Modules: drbd, NewUtils: true, Binaries: true, Run: tlsUnderLoad},
		{Name: "tls/from-packages", Modules: drbd, NewUtils: true, Targets: []string{"packages", "dist"},
			Run: tlsFromPackages},
		{Name: "tls/fails-closed", Modules: drbd, NewUtils: true, Binaries: true, Run: tlsFailsClosed},
		{Name: "tls/impostors", Modules: drbd, NewUtils: true, Binaries: true, Run: tlsImpostors},
		{Name: "layers/luks", Modules: drbd, Binaries: true, Run: luksLayer},
		{Name: "layers/luks-thin", Modules: drbd, Binaries: true, Run: thinLUKS},
		{Name: "layers/caches", Modules: drbd, Binaries: true, Run: caches},
		{Name: "layers/cache-snapshots", Modules: drbd, Binaries: true, Run: cacheSnapshots},
		{Name: "layers/bcache", Binaries: true, Run: bcacheLayer},
		{Name: "layers/nvme", Binaries: true, Run: nvmeLayer},
		{Name: "layers/adopt-from-linstor", Nodes: 2, Binaries: true, Run: adoptLayers},
		{Name: "layers/filesystem-qos", Modules: drbd, Binaries: true, Run: fileSystemAndLimits},
		{Name: "layers/qos-through-drbd", Modules: drbd, Binaries: true, Run: limitsThroughDRBD},
		{Name: "replicated/mixed-pools", Modules: drbd, Binaries: true, Run: mixedPools},
		{Name: "holdfast/shared-pool", Binaries: true, Run: sharedPool},
		{Name: "replicated/day0-sync", Nodes: 2, Modules: drbd, Binaries: true, Run: day0Sync},
		{Name: "replicated/day0-sync-faults", Nodes: 3, Modules: drbd, Binaries: true, Run: day0SyncFaults},
		{Name: "replicated/day0-peers", Modules: drbd, Binaries: true, Run: day0Peers},
		{Name: "replicated/day0-stale-slot", Modules: drbd, Binaries: true, Run: day0StaleSlot},
		{Name: "replicated/day0-unused-power-cut", Nodes: 2, Modules: drbd, Binaries: true, Run: day0UnusedPowerCut},
		{Name: "replicated/day0-zfs", Nodes: 2, Modules: append([]string{"spl", "zfs"}, drbd...), Binaries: true,
			Run: day0OnZFS},
		{Name: "replicated/grown-while-down", Nodes: 2, Modules: drbd, Binaries: true, Run: grownWhileDown},
		{Name: "replicated/thin-replica-added", Nodes: 2, Modules: drbd, Binaries: true, Run: thinReplicaAdded},
		{Name: "bench/stall-after-power-loss", Modules: drbd, Binaries: true, Run: stallAfterPowerLoss},
		{Name: "bench/fio-against-stock", Nodes: 2, Modules: drbd, Binaries: true, Run: fioAgainstStock},
		{Name: "bench/spawn-against-script", Modules: drbd, Binaries: true, Run: spawnAgainstScript},
	}, doctorScenarios(drbd), []Scenario{
		{Name: "torture/drbd-on-lvm-thin", Nodes: vm.MaxNodes, Modules: drbd, Binaries: true, Unbounded: true,
			Run: tortureCluster},
	})
}

func snapshotScenarios(drbd []string) []Scenario {
	return []Scenario{
		{Name: "snapshots/three-volumes-under-load", Modules: drbd, Binaries: true, Run: snapshotUnderLoad},
		{Name: "snapshots/rollback-while-offline", Modules: drbd, Binaries: true, Run: rollbackWhileOffline},
		{Name: "snapshots/opened-during-rollback", Modules: drbd, Binaries: true, Run: openedDuringRollback},
		{Name: "snapshots/opened-during-deletion", Modules: drbd, Binaries: true, Run: openedDuringDeletion},
		{Name: "snapshots/rollback-after-growth", Modules: drbd, Binaries: true, Run: rollbackAfterGrowth},
		{Name: "snapshots/second-sync-source", Nodes: 4, Modules: drbd, Binaries: true, Run: secondSyncSource},
		{Name: "snapshots/changed-sync-source", Nodes: 4, Modules: drbd, Binaries: true, Run: changedSyncSource},
		{Name: "snapshots/rebooted-sync-target", Nodes: 4, Modules: drbd, Binaries: true, Run: rebootedSyncTarget},
		{Name: "snapshots/shortened-first-sync", Nodes: 4, Modules: drbd, Binaries: true, Run: shortenedFirstSync},
		{Name: "snapshots/clone-in-use", Modules: drbd, Binaries: true, Run: cloneInUse},
		{Name: "snapshots/internal-metadata", Nodes: 1, Modules: drbd, Binaries: true,
			Run: restoreWithInternalMetadata},
		{Name: "snapshots/block-copies", Nodes: 2, Modules: drbd, Binaries: true, Unbounded: true, Run: blockCopies},
		{Name: "snapshots/copies-between-nodes", Nodes: 2, Modules: drbd, Binaries: true, Unbounded: true,
			Run: copiesBetweenNodes},
		{Name: "snapshots/follow-evacuation", Modules: drbd, Binaries: true, Run: snapshotFollowsEvacuation},
		{Name: "snapshots/controller-killed", Modules: drbd, Binaries: true, Run: controllerKilledInSnapshot},
		{Name: "snapshots/container-killed", Modules: drbd, Binaries: true, Run: containerKilledInSnapshot},
		{Name: "snapshots/pod-killed", Modules: drbd, Binaries: true, Run: podKilledInSnapshot},
	}
}

func labScenarios(drbd []string) []Scenario {
	return []Scenario{
		{Name: "lab/tools-and-modules", Run: toolsAndModules},
		{Name: "lab/lvm-thin-on-all-nodes", Run: lvmThin},
		{Name: "lab/luks-key-on-stdin", Run: luks},
		{Name: "lab/nvme-over-tcp", Run: nvme},
		{Name: "lab/dm-writecache", Run: writecache},
		{Name: "lab/power-off-while-writing", Run: powerOffWhileWriting},
		{Name: "lab/partition-and-heal", Run: partition},
		{Name: "lab/drbd-replicates", Modules: drbd, Run: drbdReplicates},
	}
}

func doctorScenarios(drbd []string) []Scenario {
	return []Scenario{
		{Name: "doctor/split-brain", Modules: drbd, Binaries: true, Run: splitBrain},
		{Name: "doctor/stale-diskless-replica", Modules: drbd, Binaries: true, Run: staleDisklessReplica},
		{Name: "doctor/all-outdated", Modules: drbd, Binaries: true, Run: allOutdated},
		{Name: "doctor/unrelated-data", Modules: drbd, Binaries: true, Run: unrelatedData},
		{Name: "doctor/expired-discard", Modules: drbd, Binaries: true, Run: expiredDiscard},
		{Name: "doctor/full-pool-data", Modules: drbd, Binaries: true, Run: fullData},
		{Name: "doctor/full-pool-metadata", Modules: drbd, Binaries: true, Run: fullMetadata},
		{Name: "doctor/out-of-sync-blocks", Modules: drbd, Binaries: true, Run: outOfSyncBlocks},
		{Name: "doctor/scrub-and-repair", Modules: drbd, Binaries: true, Run: scrubAndRepair},
	}
}

func gatewayScenarios(drbd []string) []Scenario {
	return []Scenario{
		{Name: "gateway/iscsi", Modules: drbd, Binaries: true, Run: gatewayISCSI},
		{Name: "gateway/nvme", Modules: drbd, Binaries: true, Run: gatewayNVMe},
		{Name: "gateway/nfs", Modules: drbd, Binaries: true, Run: gatewayNFS},
		{Name: "gateway/isolated", Modules: drbd, Binaries: true, Run: gatewayIsolated},
		{Name: "gateway/replication-lost", Modules: drbd, Binaries: true, Run: gatewayReplicationLost},
		{Name: "gateway/two-targets", Modules: drbd, Binaries: true, Run: gatewayTwoTargets},
		{Name: "gateway/several-nfs-targets", Modules: drbd, Binaries: true, Run: gatewaySeveralNFS},
		{Name: "gateway/controller", Modules: drbd, Binaries: true, Run: controllerOnDRBD},
		{Name: "gateway/without-controller", Modules: drbd, Binaries: true, Run: gatewayWithoutController},
		{Name: "gateway/linstor-gateway", Modules: drbd, Binaries: true, Run: linstorGatewayInterop},
	}
}

// NodeCount returns the number of VMs that the scenario needs.
func (s Scenario) NodeCount() int {
	if s.Nodes == 0 {
		return vm.DefaultNodes
	}
	return s.Nodes
}

// MissingInputs describes the modules or tools that the user has yet to provide, or returns "" if there are none.
func (s Scenario) MissingInputs(c vm.Config) string {
	if s.NewUtils && c.DRBDUtilsDir == "" {
		return "needs HOLDFAST_LAB_DRBD_UTILS"
	}
	missing := slices.DeleteFunc(slices.Clone(s.Modules), c.HasModule)
	if len(missing) == 0 {
		return ""
	}
	return "needs " + strings.Join(missing, ".ko, ") + ".ko in HOLDFAST_LAB_MODULES"
}
