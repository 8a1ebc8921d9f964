package lvm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// takeOverSteps adds the ownership tag to a volume that LINSTOR created, if takeOverSteps is set. The selection
// makes LVM skip a volume that has changed since the scan. Tagging changes only the volume group's metadata
// and never affects I/O.
func takeOverSteps(b backing, want provider.Volume, have *provider.Observed, takeOver bool) []provider.Step {
	if !takeOver {
		return nil
	}
	tag := step(provider.EffectModify, fmt.Sprintf("take over volume %s from LINSTOR", b.lv(want.Name)),
		command("lvchange", "-qq", "--addtag", tagUUID+want.UUID, "--select", have.Notes[provider.NoteUntagged],
			b.lv(want.Name)))
	tag.Bookkeeping = true
	return []provider.Step{tag}
}

// isAdoptable reports whether a pool of the given kind could have created the untagged volume. That excludes
// thick snapshots and internal sub-volumes.
func isAdoptable(kind v1.ProviderKind, l lvRow) bool {
	if slices.ContainsFunc(l.Tags, func(t string) bool { return strings.HasPrefix(t, tagUUID) }) {
		return false
	}
	if kind == v1.ProviderKindLvmThin {
		return attr(l.Attr, 0) == 'V'
	}
	return strings.IndexByte("-mMrRoOC", attr(l.Attr, 0)) >= 0
}

// selectAsScanned returns an LVM selection that matches a volume only if it still has the tags and the thin
// pool that the scan found.
func selectAsScanned(l lvRow) string {
	tags := `""`
	if len(l.Tags) > 0 {
		tags = `["` + strings.Join(l.Tags, `" && "`) + `"]`
	}
	return fmt.Sprintf(`lv_tags=%s && pool_lv="%s"`, tags, l.Pool)
}
