package lvm

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// takeOverSteps returns the step that adds the ownership tag to a volume that LINSTOR created, or no steps if
// takeOver is false. Because of --select, LVM skips a volume that has changed since the scan. Tagging changes
// only the volume group's metadata and never affects I/O.
func takeOverSteps(b backing, want provider.Volume, have *provider.ObservedDevice, takeOver bool) []provider.Step {
	if !takeOver {
		return nil
	}
	tag := newStep(provider.EffectModify, fmt.Sprintf("take over volume %s from LINSTOR", b.qualifiedName(want.Name)),
		command("lvchange", "-qq", "--addtag", uuidTagPrefix+want.UUID, "--select", have.Notes[provider.NoteUntagged],
			b.qualifiedName(want.Name)))
	tag.RecordOnly = true
	return []provider.Step{tag}
}

// isAdoptable reports whether a pool of the given kind could have created the untagged volume. That excludes
// thick snapshots and internal sub-volumes.
func isAdoptable(kind v1.ProviderKind, l lvRow) bool {
	if slices.ContainsFunc(l.Tags, func(t string) bool { return strings.HasPrefix(t, uuidTagPrefix) }) {
		return false
	}
	if kind == v1.ProviderKindLvmThin {
		return attr(l.Attr, 0) == 'V'
	}
	return strings.IndexByte("-mMrRoOC", attr(l.Attr, 0)) >= 0
}

// selectAsScanned returns a --select expression that matches a volume only if it still has the tags and the
// thin pool that the scan found.
func selectAsScanned(l lvRow) string {
	tags := `""`
	if len(l.Tags) > 0 {
		tags = `["` + strings.Join(l.Tags, `" && "`) + `"]`
	}
	return fmt.Sprintf(`lv_tags=%s && pool_lv="%s"`, tags, l.Pool)
}
