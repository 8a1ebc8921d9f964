package placer

import (
	"math"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// Property keys of the oversubscription ratios.
const (
	KeyRatio      = "MaxOversubscriptionRatio"
	KeyRatioFree  = "MaxFreeCapacityOversubscriptionRatio"
	KeyRatioTotal = "MaxTotalCapacityOversubscriptionRatio"
)

// DefaultRatio applies if no ratio is set.
const DefaultRatio = 20.0

const maxRatio = 1000.0

// ParseRatio parses the value of a ratio property.
func ParseRatio(key, text string) (float64, error) {
	r, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
	outOfRange := r < 0 || r > maxRatio
	if err != nil || math.IsNaN(r) || outOfRange {
		return 0, apierror.New(v1.FailInvalidProp, "%s: %q is not a valid oversubscription ratio", key, text).
			Fix("Specify a number from 0 to 1000; 1 means no oversubscription.")
	}
	return r, nil
}

// Ratios returns the oversubscription ratios of a pool. get looks up a property in the storage pool, the
// storage pool definition and the controller, in that order. The specific ratios default to the general
// ratio, which defaults to DefaultRatio.
func Ratios(get func(key string) (string, bool)) (free, total float64, err error) {
	lookup := func(key string, fallback float64) (float64, error) {
		text, ok := get(key)
		if !ok {
			return fallback, nil
		}
		return ParseRatio(key, text)
	}
	general, err := lookup(KeyRatio, DefaultRatio)
	if err != nil {
		return 0, 0, err
	}
	if free, err = lookup(KeyRatioFree, general); err != nil {
		return 0, 0, err
	}
	total, err = lookup(KeyRatioTotal, general)
	return free, total, err
}

// UsableKiB returns the space available to new volumes in a pool: the free space minus pending requests for a
// thick pool, or the space that the ratios allow for a thin pool. It is never negative.
func UsableKiB(p *Pool) int64 {
	switch {
	case p.Diskless:
		return math.MaxInt64
	case !p.CapacityKnown:
		return 0
	case !p.Thin:
		return max(p.FreeKiB-p.PendingKiB, 0)
	}
	byFree := scale(p.FreeKiB, p.RatioFree)
	byTotal := scale(p.TotalKiB, p.RatioTotal) - p.committedKiB()
	if p.MaxVolumeKiB != nil {
		byFree = min(byFree, *p.MaxVolumeKiB)
	}
	return max(min(byFree, byTotal), 0)
}

// withoutOversubscription returns the pool with its free-space ratio limited to 1.
func withoutOversubscription(p *Pool) *Pool {
	if !p.Thin || p.RatioFree <= 1 {
		return p
	}
	actual := *p
	actual.RatioFree = 1
	return &actual
}

// freeKiB returns the space available to new volumes without oversubscription.
func freeKiB(p *Pool) int64 { return UsableKiB(withoutOversubscription(p)) }

// committedKiB returns the space committed to volumes, snapshots and pending requests.
func (p *Pool) committedKiB() int64 {
	return addSaturating(max(p.ReservedKiB, 0), max(p.PendingKiB, 0))
}

// scale multiplies kib by ratio, saturating on overflow.
func scale(kib int64, ratio float64) int64 {
	if kib <= 0 || ratio <= 0 {
		return 0
	}
	f := float64(kib) * ratio
	if f >= math.MaxInt64 {
		return math.MaxInt64
	}
	return int64(f)
}

// addSaturating adds two non-negative numbers, saturating on overflow.
func addSaturating(a, b int64) int64 {
	if a > math.MaxInt64-b {
		return math.MaxInt64
	}
	return a + b
}
