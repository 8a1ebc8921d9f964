package scenario

// Smoke returns the names of the scenarios of "make lab-smoke". They cover each area once on real DRBD, need no other
// external input, and together take about 20 minutes on two cores without KVM.
func Smoke() []string {
	return []string{
		"replicated/failover",
		"replicated/quorum-lost-and-regained",
		"replicated/toggle-and-migrate-under-load",
		"replicated/grow-under-load",
		"replicated/disk-failure",
		"backups/restore-all",
		"layers/luks",
		"doctor/split-brain",
		"snapshots/three-volumes-under-load",
		"gateway/nvme",
	}
}
