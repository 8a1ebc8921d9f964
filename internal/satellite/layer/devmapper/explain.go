package devmapper

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// knownErrors maps error output of dmsetup to explanations.
var knownErrors = []struct {
	match   string
	code    v1.Code
	message string
	fix     string
}{
	{"Device or resource busy", v1.FailInUse, "The cached device or one of the devices below it is in use.",
		"Unmount it or stop the processes that use it."},
	{
		"unknown target type", v1.FailSatelliteDoesNotSupportLayer,
		"The kernel does not support the device-mapper target of the cache.",
		"Load its module with modprobe, or install the kernel package that contains it.",
	},
	{"Invalid argument", v1.FailInvalidProp, "The kernel rejected the cache options.",
		"See the kernel log (dmesg) for the reason, and check the cache properties."},
	{"No space left", v1.FailNotEnoughFreeSpace, "The cache metadata device is too small.", "Increase its size."},
	{"Input/output error", v1.FailUnknownError, "A device below the cache cannot be read or written.",
		"See the kernel log (dmesg)."},
}

// Explain converts the error output of dmsetup into an error for the user. It returns nil if it does not
// recognize the output.
func (k *Kind) Explain(c hostio.Cmd, r hostio.Result) error {
	if c.Argv[0] != "dmsetup" {
		return nil
	}
	output := strings.TrimSpace(string(r.Stderr))
	for _, known := range knownErrors {
		if strings.Contains(output, known.match) {
			return apierror.New(known.code, "%s", known.message).
				Because("dmsetup reported: %s", strings.ReplaceAll(output, "\n", "; ")).Fix("%s", known.fix)
		}
	}
	return nil
}
