package capability

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// PartOf returns the entry of an additional device, or the zero value if no layer has such a device.
func PartOf(suffix string) Part {
	for _, l := range layers {
		if i := slices.IndexFunc(l.Parts, func(p Part) bool { return p.Suffix == suffix }); i >= 0 {
			return l.Parts[i]
		}
	}
	return Part{}
}

// SizeKiB returns the size of the part, rounded up to whole MiB. Its property is either a number of KiB or a
// percentage of the volume size.
func (p Part) SizeKiB(props map[string]string, volumeKiB int64) (int64, error) {
	key, value := p.SizeKey, cmp.Or(props[p.SizeKey], p.DefaultSize)
	if value == "" {
		return 0, apierror.New(v1.FailMissingProps, "The property '%s' is not set.", key).
			Because("the layer needs the size of the device").
			Fix("Set it, for example with 'controller set-property %s 5%%', or on a resource or volume definition.",
				key)
	}
	number, percent := strings.CutSuffix(value, "%")
	n, err := strconv.ParseFloat(number, 64)
	kib := n
	if percent {
		kib = math.Ceil(float64(volumeKiB) * n / 100)
	}
	tooLarge := (percent && n > 100) || kib > 1<<50
	// Unlike n <= 0, !(n > 0) also rejects NaN.
	if err != nil || !(n > 0) || tooLarge {
		return 0, apierror.New(v1.FailInvalidProp, "The property '%s' is invalid.", key).
			Because("its value is '%s'", value).
			Fix("Set it to a size in KiB, such as 1048576, or a percentage of the volume size, such as 5%%.")
	}
	const mib = 1024
	return (max(int64(kib), p.MinKiB) + mib - 1) / mib * mib, nil
}
