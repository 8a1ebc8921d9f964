package drbd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// resyncAfter is the disk option that names the volume that must resync first.
const resyncAfter = "resync-after"

// dropInvalidResyncAfter removes resync-after options that refer to a volume that is not on this node. DRBD
// would ignore them anyway, and drbdadm would print a warning that no user sees. Removing them also saves
// drbdadm from reading the files of all resources.
func (p *planner) dropInvalidResyncAfter(r *Resource) {
	r.Disk = p.filterResyncAfter(r.Disk, -1)
	for i := range r.Nodes {
		n := &r.Nodes[i]
		if n.Name != r.Local || len(n.VolumeOptions) == 0 {
			continue
		}
		filtered := make(map[int][]Option, len(n.VolumeOptions))
		for number, opts := range n.VolumeOptions {
			filtered[number] = p.filterResyncAfter(opts, number)
		}
		r.Nodes = slices.Clone(r.Nodes)
		r.Nodes[i].VolumeOptions = filtered
	}
}

// filterResyncAfter removes an invalid resync-after option from the options of one volume. Volume -1 means
// the resource-level options.
func (p *planner) filterResyncAfter(opts []Option, volume int) []Option {
	i := slices.IndexFunc(opts, func(o Option) bool {
		return o.Name == resyncAfter && !p.isOtherLocalVolume(o.Value, volume)
	})
	if i < 0 {
		return opts
	}
	p.out.Warnings = append(p.out.Warnings, fmt.Sprintf(
		"DRBD disk option %s is omitted: '%s' is not another DRBD volume on this node.",
		resyncAfter, oneLine(opts[i].Value)))
	return slices.Delete(slices.Clone(opts), i, i+1)
}

// isOtherLocalVolume reports whether target names a DRBD volume on this node other than the given volume. A
// resource name without a volume number means volume 0.
func (p *planner) isOtherLocalVolume(target string, volume int) bool {
	name, digits, hasNumber := strings.Cut(target, "/")
	number, err := strconv.Atoi(digits)
	if !hasNumber {
		number, err = 0, nil
	}
	if err != nil {
		return false
	}
	if name == p.w.Resource.FullName() {
		return volume >= 0 && number != volume && slices.ContainsFunc(p.w.Resource.Volumes, func(v Volume) bool {
			return v.Number == number
		})
	}
	other, ok := p.o.Others[name]
	if !ok {
		return false
	}
	_, ok = other.Devices[number]
	return ok
}
