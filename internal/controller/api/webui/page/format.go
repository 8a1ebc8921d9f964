package page

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/storagepool"
)

// FormatSize formats a size in KiB with a binary unit.
func FormatSize(kib int64) string {
	if kib < 0 {
		return "−" + FormatSize(-kib)
	}
	v, units := float64(kib), []string{"KiB", "MiB", "GiB", "TiB", "PiB"}
	i := 0
	for v >= 1024 && i < len(units)-1 {
		v /= 1024
		i++
	}
	s := strconv.FormatFloat(v, 'f', 1, 64)
	if v >= 100 {
		s = strconv.FormatFloat(v, 'f', 0, 64)
	}
	return strings.TrimSuffix(s, ".0") + " " + units[i]
}

// FormatDuration formats a duration with a single unit.
func FormatDuration(d time.Duration) string {
	switch {
	case d < 0:
		return "0 s"
	case d < time.Minute:
		return fmt.Sprintf("%d s", int(d.Seconds()))
	case d < time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", int(d.Hours()))
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}

// FormatCount formats a number with a noun, which is pluralized unless the number is 1.
func FormatCount(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return FormatNumber(n) + " " + noun + "s"
}

// FormatNumber formats a number with thin spaces as thousands separators.
func FormatNumber(n int) string {
	s := strconv.Itoa(n)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "\u202f" + s[i:]
	}
	return s
}

// JoinWithAnd joins names with commas and a final "and".
func JoinWithAnd(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1]
}

// isOrAre returns the verb form for a count.
func isOrAre(n int) string {
	if n == 1 {
		return "is"
	}
	return "are"
}

// usageTone returns the tone for the usage of a storage pool in percent.
func usageTone(percent float64) Tone {
	switch {
	case percent >= storagepool.FillCriticalPercent:
		return ToneBad
	case percent >= storagepool.FillWarningPercent:
		return ToneAttention
	}
	return ToneHealthy
}
