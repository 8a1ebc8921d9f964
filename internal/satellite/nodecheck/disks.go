package nodecheck

import (
	"context"
	"errors"
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/physical"
	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// checkDevices plans the pool as the satellite would, so that it rejects every device that the satellite rejects.
func (c *checker) checkDevices(ctx context.Context, devices []string) {
	request := v1.PhysicalStorageCreate{
		ProviderKind: v1.ProviderKindLvmThin, PoolName: hostcheck.DevicePool, DevicePaths: devices,
	}
	creator := physical.NewCreator(lvm.New())
	observed, err := creator.Observe(ctx, c.host, request)
	// Without LVM, the disks have still been scanned, and a physical volume shows as a signature.
	if err == nil || (hostio.IsNotInstalled(err) && observed.Disks != nil) {
		_, err = creator.PlanCreate(request, observed)
	}
	apiErr, hasFix := errors.AsType[*apierror.Error](err)
	switch {
	case hasFix:
		c.rejectDevices(apiErr, observed.Pool.Exists)
	case err != nil:
		c.add("disks", hostcheck.Failed, err.Error(), "Make 'lsblk' and 'vgs' work.")
	case observed.Pool.Exists:
		c.report.PoolExists = true
		c.pass("disks", strings.Join(devices, ", ")+": in a pool that Holdfast has created")
	default:
		for _, device := range devices {
			c.checkContent(ctx, device)
		}
	}
}

// rejectDevices rewords an error of the API for a user who has named only devices.
func (c *checker) rejectDevices(err *apierror.Error, poolExists bool) {
	message := strings.TrimSuffix(err.Message, " in device_paths") + ": " + err.Cause + "."
	fix := strings.ReplaceAll(err.Correction, "a device from the list of physical storage",
		"a whole, writable disk of at least 1 GiB")
	if poolExists && err.Code == v1.FailExistsStoragePool {
		fix = "Specify the disks of that volume group if Holdfast has created it. Otherwise rename it with 'vgrename'."
	}
	c.add("disks", hostcheck.Failed, message, fix)
}

// checkContent reads a disk that lsblk has reported as empty. lsblk relies on udev's cache, which misses what
// another host has written to a shared disk.
func (c *checker) checkContent(ctx context.Context, device string) {
	signatures, err := c.output(ctx, "wipefs", "--no-act", "--noheadings", "--output", "TYPE", "--", device)
	if err != nil {
		c.add("disks", hostcheck.Failed, fmt.Sprintf("cannot read %s: %s", device, err), "Specify another device.")
		return
	}
	if signature, _, _ := strings.Cut(signatures, "\n"); signature != "" {
		c.add("disks", hostcheck.Failed,
			fmt.Sprintf("cannot use device %s: it has the signature %s.", device, signature),
			"Specify another device. If nothing on this device is needed, clear it with wipefs -a "+device+".")
		return
	}
	if _, err := c.output(ctx, "cmp", "--silent", "--bytes=1M", "--", device, "/dev/zero"); err != nil {
		c.add("disks", hostcheck.Warning,
			device+" has no signature, but may contain data: it does not start with zeros.",
			"Make sure that it is not a raw or encrypted volume that is still needed.")
		return
	}
	c.pass("disks", device+": empty")
}
