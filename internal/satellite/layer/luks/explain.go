package luks

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// knownErrors maps exit codes and error output of cryptsetup to explanations. The first match wins.
var knownErrors = []struct {
	exit    int
	match   string
	code    v1.Code
	message string
	fix     string
}{
	{exitWrongPassphrase, "", v1.FailInvalidCryptPassphrase, "The volume's passphrase does not open its LUKS device.",
		"The passphrase may have been changed manually. Set the correct passphrase with 'volume-definition " +
			"modify-passphrase'."},
	{0, "No usable keyslot", v1.FailInvalidCryptPassphrase, "The LUKS header has no keys left.",
		"Restore the header from a backup, or delete the resource on this node and recreate it."},
	{0, "still in use", v1.FailInUse, "The encrypted device is in use.",
		"Unmount it or stop the processes that use it. It is then closed automatically."},
	{0, "already exists", v1.FailInUse, "A device with the name of the encrypted volume already exists.",
		"No action is needed. The satellite scans the device again."},
	{0, "which is in use", v1.FailInUse, "The device below the encrypted volume is in use.",
		"Unmount it or stop the processes that use it."},
	{0, "too small", v1.FailInvalidVolumeSize, "The device is too small for its LUKS header.", "Use a larger volume."},
	{0, "reload ioctl", v1.FailSatelliteDoesNotSupportLayer, "The kernel rejected the encrypted device.",
		"Load the dm_crypt module (modprobe dm_crypt) and see the kernel log (dmesg)."},
	{0, "Cannot initialize device-mapper", v1.FailSatelliteDoesNotSupportLayer,
		"The kernel has no device-mapper support.", "Load the dm_mod module."},
	{
		0, "Not enough available memory", v1.FailUnknownError,
		"The node does not have enough memory to derive the key from the passphrase.",
		"Free some memory. The satellite retries automatically.",
	},
	{exitBusy, "", v1.FailInUse, "The encrypted device is in use.", "Unmount it or stop the processes that use it."},
	{exitNoDevice, "", v1.FailUnknownError, "The device of the encrypted volume is missing.",
		"Check the storage pool. The satellite retries automatically."},
}

// Explain implements layer.Explainer. The output of cryptsetup never contains a passphrase.
func (Layer) Explain(c hostio.Cmd, r hostio.Result) error {
	if len(c.Argv) == 0 || c.Argv[0] != "cryptsetup" {
		return nil
	}
	output := strings.TrimSpace(string(r.Stderr))
	for _, k := range knownErrors {
		if (k.exit != 0 && k.exit != r.ExitCode) || !strings.Contains(output, k.match) {
			continue
		}
		f := apierror.New(k.code, "%s", k.message).Fix("%s", k.fix).Detail("%s", c.String())
		if output == "" {
			return f.Because("cryptsetup exited with %d", r.ExitCode)
		}
		return f.Because("cryptsetup reported: %s", strings.ReplaceAll(output, "\n", "; "))
	}
	return nil
}
