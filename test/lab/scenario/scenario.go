// Package scenario holds what is tried on the machines of package vm, one
// subject a file: first the lab itself, then the product on it.
//
// Invariant: a scenario gets fresh machines and leaves nothing that another one
// could see; it says what a user relies on and waits for states, never for time.
// It must not import the product: it uses the binaries as a user does.
package scenario

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// Scenario is one story on a few machines.
type Scenario struct {
	Name string
	// Nodes is how many machines it needs; 0 for vm.DefaultNodes.
	Nodes int
	// Modules are kernel modules that have to be given by the user.
	Modules []string
	// Binaries says that the product's binaries are needed.
	Binaries bool
	// Unbounded exempts a scenario from the lab's time limit, because it has timeouts of its own.
	Unbounded bool
	Run       func(ctx context.Context, t *testing.T, l *vm.Lab)
}

// All lists the scenarios in the order they are run in.
func All() []Scenario {
	drbd := []string{"drbd", "drbd_transport_tcp"}
	return slices.Concat([]Scenario{
		{Name: "lab/tools-and-modules", Run: tools},
		{Name: "lab/lvm-thin-on-all-nodes", Run: lvmThin},
		{Name: "lab/luks-key-on-stdin", Run: luks},
		{Name: "lab/nvme-over-tcp", Run: nvme},
		{Name: "lab/dm-writecache", Run: writecache},
		{Name: "lab/power-off-while-writing", Run: powerOffWhileWriting},
		{Name: "lab/partition-and-heal", Run: partition},
		{Name: "lab/drbd-replicates", Modules: drbd, Run: drbdReplicates},
		{Name: "holdfast/spawn-grow-delete", Binaries: true, Run: spawnGrowDelete},
		{Name: "holdfast/device-pools", Binaries: true, Run: devicePools},
		{Name: "holdfast/zfs-pools", Modules: []string{"spl", "zfs"}, Binaries: true, Run: zfsPools},
		{Name: "holdfast/zfs-shipped", Modules: []string{"spl", "zfs"}, Binaries: true, Run: zfsShipped},
		{Name: "holdfast/power-off-of-one-node", Binaries: true, Run: powerOffOne},
		{Name: "holdfast/power-off-of-all-nodes", Binaries: true, Run: powerOffAll},
		{Name: "holdfast/foreign-objects-untouched", Binaries: true, Run: foreignUntouched},
		{Name: "holdfast/clock-and-volume-group", Binaries: true, Run: clockAndGroup},
		{Name: "replicated/failover", Modules: drbd, Binaries: true, Run: failover},
		{Name: "replicated/quorum-lost-and-regained", Modules: drbd, Binaries: true, Run: quorumLost},
		{Name: "replicated/quorum-lost-is-said", Modules: drbd, Binaries: true, Run: quorumLostIsSaid},
		{Name: "replicated/toggle-and-migrate-under-load", Modules: drbd, Binaries: true, Run: toggleMigrate},
		{Name: "replicated/toggle-again-and-again", Modules: drbd, Binaries: true, Run: toggleAgainAndAgain},
		{Name: "replicated/toggle-in-use", Modules: drbd, Binaries: true, Run: toggleInUse},
		{Name: "replicated/volume-added-in-use", Modules: drbd, Binaries: true, Run: volumeAddedInUse},
		{Name: "replicated/volume-added-while-cut-off", Modules: drbd, Binaries: true, Run: volumeAddedWhileCutOff},
		{Name: "replicated/old-copy-alone", Modules: drbd, Binaries: true, Run: oldCopyAlone},
		{Name: "replicated/good-copy-deleted", Modules: drbd, Binaries: true, Run: goodCopyDeleted},
		{Name: "replicated/good-copy-lost", Modules: drbd, Binaries: true, Run: goodCopyLost},
		{Name: "replicated/former-disk", Modules: drbd, Binaries: true, Run: formerDisk},
		{Name: "replicated/former-diskless", Modules: drbd, Binaries: true, Run: formerDiskless},
		{Name: "replicated/new-copy-not-told", Modules: drbd, Binaries: true, Run: newCopyNotTold},
		{Name: "replicated/new-copy-while-one-is-away", Modules: drbd, Binaries: true, Run: newCopyWhileAway},
		{Name: "replicated/spare-under-quorum", Modules: drbd, Binaries: true, Run: spareUnderQuorum},
		{Name: "replicated/replacements-while-offline", Nodes: 4, Modules: drbd, Binaries: true,
			Run: replacementsWhileOffline},
		{Name: "replicated/failed-disk", Modules: drbd, Binaries: true, Run: failedDisk},
		{Name: "replicated/isolated-primary", Modules: drbd, Binaries: true, Run: isolatedPrimary},
		{Name: "replicated/grow-under-load", Modules: drbd, Binaries: true, Run: growUnderLoad},
		{Name: "replicated/twenty-at-once", Modules: drbd, Binaries: true, Run: spawnTwenty},
		{Name: "replicated/daemons-killed-under-load", Modules: drbd, Binaries: true, Run: daemonsKilled},
		{Name: "replicated/disk-failure", Modules: drbd, Binaries: true, Run: diskFailure},
		{Name: "replicated/controller-killed-in-flows", Modules: drbd, Binaries: true, Run: controllerKilled},
		{Name: "snapshots/three-volumes-under-load", Modules: drbd, Binaries: true, Run: snapshotUnderLoad},
		{Name: "snapshots/rollback-while-a-node-is-away", Modules: drbd, Binaries: true, Run: rollbackWhileAway},
		{Name: "snapshots/clone-in-use", Modules: drbd, Binaries: true, Run: cloneInUse},
		{Name: "snapshots/controller-killed", Modules: drbd, Binaries: true, Run: controllerKilledInSnapshot},
		{Name: "backups/node-killed-in-the-middle", Modules: drbd, Binaries: true, Run: backupUnderLoad},
		{Name: "backups/zfs-streams", Nodes: 2, Modules: []string{"spl", "zfs"}, Binaries: true, Run: zfsBackups},
		{Name: "backups/fifty-at-once", Binaries: true, Run: fiftyBackups},
		{Name: "replicated/taken-over-from-linstor", Modules: drbd, Binaries: true, Run: takenOver},
		{Name: "kubernetes/ha-agent-decides", Modules: drbd, Binaries: true, Run: haAgentDecides},
		{Name: "kubernetes/satellite-image", Nodes: 2, Modules: drbd, Binaries: true, Run: satelliteImage},
		{Name: "layers/luks", Modules: drbd, Binaries: true, Run: luksLayer},
		{Name: "layers/caches", Modules: drbd, Binaries: true, Run: caches},
		{Name: "layers/bcache", Binaries: true, Run: bcacheLayer},
		{Name: "layers/nvme", Binaries: true, Run: nvmeLayer},
		{Name: "layers/filesystem-qos", Modules: drbd, Binaries: true, Run: fileSystemAndLimits},
		{Name: "holdfast/shared-pool", Binaries: true, Run: sharedPool},
		{Name: "bench/spawn-against-script", Modules: drbd, Binaries: true, Run: spawnAgainstScript},
	}, doctorScenarios(drbd), []Scenario{
		{Name: "torture/drbd-on-lvm-thin", Nodes: vm.MaxNodes, Modules: drbd, Binaries: true, Unbounded: true,
			Run: tortureCluster},
	}, gatewayScenarios(drbd))
}

func doctorScenarios(drbd []string) []Scenario {
	return []Scenario{
		{Name: "doctor/split-brain", Modules: drbd, Binaries: true, Run: splitBrain},
		{Name: "doctor/client-distrusts", Modules: drbd, Binaries: true, Run: clientDistrusts},
		{Name: "doctor/all-outdated", Modules: drbd, Binaries: true, Run: allOutdated},
		{Name: "doctor/connecting-in-vain", Modules: drbd, Binaries: true, Run: connectingInVain},
		{Name: "doctor/lapsed-order", Modules: drbd, Binaries: true, Run: lapsedOrder},
		{Name: "doctor/full-pool-data", Modules: drbd, Binaries: true, Run: fullData},
		{Name: "doctor/full-pool-metadata", Modules: drbd, Binaries: true, Run: fullMetadata},
		{Name: "doctor/out-of-sync-blocks", Modules: drbd, Binaries: true, Run: outOfSyncBlocks},
	}
}

func gatewayScenarios(drbd []string) []Scenario {
	return []Scenario{
		{Name: "gateway/iscsi", Modules: drbd, Binaries: true, Run: gatewayISCSI},
		{Name: "gateway/nvme", Modules: drbd, Binaries: true, Run: gatewayNVMe},
		{Name: "gateway/nfs", Modules: drbd, Binaries: true, Run: gatewayNFS},
		{Name: "gateway/isolated", Modules: drbd, Binaries: true, Run: gatewayIsolated},
		{Name: "gateway/replication-lost", Modules: drbd, Binaries: true, Run: gatewayReplicationLost},
		{Name: "gateway/neighbours", Modules: drbd, Binaries: true, Run: gatewayNeighbours},
		{Name: "gateway/several-nfs-targets", Modules: drbd, Binaries: true, Run: gatewaySeveralNFS},
		{Name: "gateway/controller", Modules: drbd, Binaries: true, Run: availableController},
		{Name: "gateway/linstor-gateway", Modules: drbd, Binaries: true, Run: besideLinstorGateway},
	}
}

// Machines is how many machines the scenario gets.
func (s Scenario) Machines() int {
	if s.Nodes == 0 {
		return vm.DefaultNodes
	}
	return s.Nodes
}

// NotRunBecause says what a scenario lacks, or nothing.
func (s Scenario) NotRunBecause(l *vm.Lab, binaries string) string {
	var missing []string
	for _, m := range s.Modules {
		if !l.HasModule(m) {
			missing = append(missing, m+".ko")
		}
	}
	if len(missing) > 0 {
		return "needs the kernel modules " + strings.Join(missing, ", ") + "; give a folder with them in HOLDFAST_LAB_MODULES"
	}
	if !s.Binaries {
		return ""
	}
	if binaries == "" {
		return "needs the product's binaries; give their folder in HOLDFAST_LAB_BIN"
	}
	if missing := vm.MissingBinaries(binaries); len(missing) > 0 {
		return fmt.Sprintf("folder %s lacks %s; build them first", binaries, strings.Join(missing, ", "))
	}
	return ""
}
