package capability

// ThinLimitPercent is the usage at which a thin pool needs more space. Its trash is purged first, and only then is
// it extended.
const ThinLimitPercent = 80

// TrashLimitPercent is the usage of a thin pool up to which it keeps its trash. The extra percent keeps rounding
// from leaving a pool at the limit at which it is extended.
const TrashLimitPercent = ThinLimitPercent - 1

// burstKiB is what fast writers can allocate until the satellite has noticed them and has purged.
const burstKiB = 16 << 20

// TrashHeadroomKiB returns how much of a thin pool must be free for it to keep its trash. unallocatedKiB is what
// writes to its live volumes can still allocate.
func TrashHeadroomKiB(totalKiB, unallocatedKiB int64) int64 {
	return max(totalKiB*(100-TrashLimitPercent)/100, min(burstKiB, totalKiB/2, unallocatedKiB))
}
