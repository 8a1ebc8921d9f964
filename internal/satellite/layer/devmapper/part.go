package devmapper

import (
	"context"
	"regexp"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// InvalidPropertyError returns the error for a property with an invalid value. expected describes the valid
// values.
func InvalidPropertyError(key, value, expected string) *apierror.Error {
	return apierror.New(v1.FailInvalidProp, "The property '%s' is invalid.", key).
		Because("its value is '%s'", value).Fix("Set it to %s.", expected)
}

// IntProperty returns the value of a non-negative integer property, or fallback if it is not set.
func IntProperty(props map[string]string, key string, fallback int64) (int64, error) {
	value, set := props[key]
	if !set || value == "" {
		return fallback, nil
	}
	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || n < 0 {
		return 0, InvalidPropertyError(key, value, "a non-negative integer")
	}
	return n, nil
}

// AlignKiB rounds a size up to a multiple of 4 KiB.
func AlignKiB(kib int64) int64 { return (kib + 3) &^ 3 }

// Support checks that the node has dmsetup and the kernel module of the target.
func (k *Kind) Support(ctx context.Context, h hostio.Host) layer.Support {
	var out layer.Support
	r, err := h.Run(ctx, hostio.Command("dmsetup", "version"))
	if err != nil || r.ExitCode != 0 || !versionLine.Match(r.Stdout) {
		out.Reasons = append(out.Reasons, "cannot run dmsetup; install the package dmsetup or device-mapper")
	}
	if reason := CheckModule(ctx, h, k.Module); reason != "" {
		out.Reasons = append(out.Reasons, reason)
	}
	return out
}

var versionLine = regexp.MustCompile(`(?m)^Driver version:\s+\d`)

// CheckModule returns the reason why a kernel module is unavailable, or "" if it is loaded or can be loaded.
func CheckModule(ctx context.Context, h hostio.Host, name string) string {
	if r, err := h.Run(ctx, hostio.Command("modprobe", "--dry-run", "--quiet", name)); err == nil && r.ExitCode == 0 {
		return ""
	}
	return "the running kernel has no module " + name + "; install the kernel package that contains it"
}
