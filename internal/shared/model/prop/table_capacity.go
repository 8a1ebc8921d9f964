package prop

import "strconv"

// Properties that control the moving of replicas and the reclaiming of space.
const (
	KeyMoveMaxPerNode     = "Holdfast/Move/MaxPerNode"
	KeyMoveMaxRate        = "Holdfast/Move/MaxRate"
	KeyRebuildAfter       = "Holdfast/RebuildAfterMinutes"
	KeyLocalAccess        = "Holdfast/LocalAccess"
	KeyRebalanceAuto      = "Holdfast/Rebalance/Automatic"
	KeyRebalanceThreshold = "Holdfast/Rebalance/ThresholdPercent"
	KeyTrashRetention     = "Holdfast/TrashRetentionHours"
	KeyTrashMaxPercent    = "Holdfast/TrashMaxPercent"
	KeyTrashMaxVolumes    = "Holdfast/TrashMaxVolumes"
	KeyThinAutoExtend     = "StorDriver/ThinAutoExtend"
	KeyTrimInterval       = "FileSystem/TrimIntervalDays"
)

// The default budget of the trash in each storage pool. LVM's default metadata area holds about 1,350 volumes.
const (
	DefaultTrashMaxPercent = 50
	DefaultTrashMaxVolumes = 100
)

func capacityTable() []Property {
	return []Property{
		{Key: KeyMoveMaxPerNode, Constraint: between(1, 64), Default: "2", in: ctrl | node,
			Help: "Maximum number of replicas that are moved to or from a node at the same time"},
		{Key: KeyMoveMaxRate, Constraint: between(250, 4<<20), Unit: "KiB/s", in: ctrl | rscDefOrGroup,
			Help: "Resync rate limit for each volume that is moved, rebuilt or evacuated; overrides c-max-rate"},
		{Key: KeyRebuildAfter, Constraint: between(0, 1<<20), Default: "30", Unit: "minutes", in: ctrl | rscDefOrGroup,
			Help: "Time after which a replica on a failed disk is rebuilt on another node; 0 disables that"},
		{Key: KeyLocalAccess, Constraint: trueFalse(), Default: "false", in: rscDefOrGroup,
			Help: "Whether the application needs a disk on its node, so that moves wait until it has left that node"},
		{Key: KeyRebalanceAuto, Constraint: trueFalse(), Default: "false", in: ctrl,
			Help: "Whether replicas are moved automatically to even out the usage of the storage pools"},
		{Key: KeyRebalanceThreshold, Constraint: between(1, 100), Default: "10", in: ctrl,
			Help: "Difference in usage between storage pools, in percentage points, that rebalancing tolerates"},
		{Key: KeyTrashRetention, Constraint: between(0, 24*366), Default: "0", Unit: "hours", in: ctrl | rscDefOrGroup,
			Help: "Time for which a deleted resource can be restored; 0 disables the trash. New clusters set it to 24"},
		{Key: KeyTrashMaxPercent, Constraint: between(1, 100), Default: strconv.Itoa(DefaultTrashMaxPercent),
			in: ctrl | node | pool, Help: "Share of the capacity of a storage pool that the trash may occupy"},
		{Key: KeyTrashMaxVolumes, Constraint: between(1, 1000), Default: strconv.Itoa(DefaultTrashMaxVolumes),
			in:   ctrl | node | pool,
			Help: "Number of volumes, including caches and external metadata, that the trash keeps in a storage pool"},
		{Key: KeyThinAutoExtend, Constraint: trueFalse(), Default: "true", in: ctrl | node | pool,
			Help: "Whether an LVM thin pool is extended into the free space of its volume group when it is 80 % full"},
		{Key: KeyTrimInterval, Constraint: between(0, 366), Default: "7", Unit: "days", in: ctrl | rscDefOrGroup,
			Help: "Interval at which fstrim runs on a mounted volume; 0 disables that"},
	}
}
