package name

import (
	"fmt"
	"math"
	"math/bits"
	"strconv"
	"strings"
)

// Limits of volume sizes.
const (
	MinVolumeKiB     = 1
	MinDRBDVolumeKiB = 4
	MaxDRBDVolumeKiB = 1 << 40
)

// unitBytes returns the number of bytes in a unit. K, M, G, T and P without a suffix are binary units.
func unitBytes(unit string) (uint64, bool) {
	switch strings.ToUpper(unit) {
	case "B":
		return 1, true
	case "S":
		return 512, true
	case "K", "KIB":
		return 1 << 10, true
	case "KB":
		return 1e3, true
	case "M", "MIB":
		return 1 << 20, true
	case "MB":
		return 1e6, true
	case "G", "GIB":
		return 1 << 30, true
	case "GB":
		return 1e9, true
	case "T", "TIB":
		return 1 << 40, true
	case "TB":
		return 1e12, true
	case "P", "PIB":
		return 1 << 50, true
	case "PB":
		return 1e15, true
	}
	return 0, false
}

// ParseSizeKiB parses a size such as 10G or 512MiB and returns it in KiB, rounded up. defaultUnit applies if
// text has no unit.
func ParseSizeKiB(text, defaultUnit string) (int64, error) {
	text = strings.TrimSpace(text)
	end := strings.IndexFunc(text, func(c rune) bool { return !isDigit(c) })
	if end < 0 {
		end = len(text)
	}
	if end == 0 {
		return 0, fmt.Errorf("'%s' is not a size: use an integer with a unit, such as 500M or 10GiB", printable(text))
	}
	unit := strings.TrimSpace(text[end:])
	if unit == "" {
		unit = defaultUnit
	}
	factor, ok := unitBytes(unit)
	if !ok {
		return 0, fmt.Errorf("'%s' is not a unit of size: use B, S, K, kB, KiB, M, MB, MiB, G, GB, GiB, T, TB, TiB, "+
			"P, PB or PiB", printable(unit))
	}
	n, err := strconv.ParseUint(text[:end], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("'%s' is too large", printable(text))
	}
	high, low := bits.Mul64(n, factor)
	low, carry := bits.Add64(low, 1023, 0)
	high += carry
	kib := high<<54 | low>>10
	if high>>10 != 0 || kib > math.MaxInt64 {
		return 0, fmt.Errorf("'%s' is too large", printable(text))
	}
	return int64(kib), nil
}

// FormatKiB formats a size for display: as an integer if it is an exact multiple of the unit, and with two
// decimals otherwise.
func FormatKiB(kib int64) string {
	units := [...]string{"KiB", "MiB", "GiB", "TiB", "PiB"}
	unit, factor := 0, int64(1)
	for unit < len(units)-1 && kib/factor >= 1024 {
		unit, factor = unit+1, factor*1024
	}
	if kib%factor == 0 {
		return fmt.Sprintf("%d %s", kib/factor, units[unit])
	}
	return fmt.Sprintf("%.2f %s", float64(kib)/float64(factor), units[unit])
}
