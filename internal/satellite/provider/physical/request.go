package physical

import (
	"fmt"
	"path"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

// check rejects requests that are invalid regardless of the state of the node.
func (m *Creator) check(req v1.PhysicalStorageCreate) (provider.PoolCreator, error) {
	creator, ok := m.creators[req.ProviderKind]
	_, supportsVDO := creator.(provider.VDOCreator)
	bad := func(field, cause, fix string) error {
		return apierror.New(v1.FailInvalidRequest, "field %s is invalid", field).Because("%s", cause).Fix("%s", fix)
	}
	switch {
	case !ok:
		return nil, apierror.New(v1.FailInvalidProvider, "a pool of provider_kind %s cannot be created from devices",
			req.ProviderKind).
			Because("only LVM, LVM_THIN, ZFS and ZFS_THIN support this").Fix("Use one of these kinds.")
	case len(req.DevicePaths) == 0:
		return nil, bad("device_paths", "it is empty", "Specify at least one device.")
	case req.VDOEnable && (!supportsVDO || req.ProviderKind != v1.ProviderKindLvmThin):
		return nil, bad("vdo_enable", "the pool is not of kind LVM_THIN",
			"Use that kind, or omit it. ZFS has its own properties compression and dedup.")
	case !req.VDOEnable && (req.VDOLogicalSizeKiB != 0 || req.VDOSlabSizeKiB != 0):
		return nil, bad("vdo_enable", "it is not set, but a size for VDO is", "Set it, or omit the sizes.")
	case req.Sed:
		return nil, bad("sed", "Holdfast does not set up self-encrypting drives",
			"Omit it and use the LUKS layer for encryption.")
	}
	for _, p := range req.DevicePaths {
		if !strings.HasPrefix(p, "/dev/") || path.Clean(p) != p || strings.ContainsAny(p, "\x00\n\t ") {
			return nil, bad("device_paths", fmt.Sprintf("%q is not a device path",
				p), "Specify absolute paths under /dev.")
		}
	}
	return creator, nil
}

// splitArgs splits the elements of the argument lists into individual words.
func splitArgs(req v1.PhysicalStorageCreate) (provider.DevicePoolArgs, error) {
	var a provider.DevicePoolArgs
	for _, f := range []struct {
		field string
		from  []string
		to    *[]string
	}{
		{"pv_create_arguments", req.PVCreateArguments, &a.PV},
		{"vg_create_arguments", req.VGCreateArguments, &a.VG},
		{"lv_create_arguments", req.LVCreateArguments, &a.LV},
		{"zpool_create_arguments", req.ZpoolCreateArguments, &a.Zpool},
	} {
		for _, line := range f.from {
			words, err := toolopt.SplitWords(line)
			if err != nil {
				return a, apierror.New(v1.FailInvalidRequest, "field %s is invalid", f.field).
					Because("%s", err).Fix("Fix the quoting of %q.", line)
			}
			*f.to = append(*f.to, words...)
		}
	}
	return a, nil
}
