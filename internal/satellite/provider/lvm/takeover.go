package lvm

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// takeOver puts the tag onto a volume that LINSTOR has made, where that is to be done. lvm
// itself leaves one alone that is not as it was seen. Tags change the metadata of the group,
// never I/O.
func takeOver(b backing, want provider.Volume, have *provider.Observed, takes bool) []provider.Step {
	if !takes {
		return nil
	}
	mark := step(provider.EffectModify, fmt.Sprintf("take volume %s over from LINSTOR", b.lv(want.Name)),
		command("lvchange", "-qq", "--addtag", tagUUID+want.UUID, "--select", have.Notes[provider.NoteUntagged], b.lv(want.Name)))
	mark.Bookkeeping = true
	return []provider.Step{mark}
}

// makes tells whether a volume is one that a pool of a kind could have made: no snapshot of
// a thick volume, and no part of another volume.
func makes(kind v1.ProviderKind, l lvRow) bool {
	if slices.ContainsFunc(l.Tags, func(t string) bool { return strings.HasPrefix(t, tagUUID) }) {
		return false
	}
	if kind == v1.ProviderKindLvmThin {
		return attr(l.Attr, 0) == 'V'
	}
	return strings.IndexByte("-mMrRoOC", attr(l.Attr, 0)) >= 0
}

// asSeen selects a volume with exactly the tags and the thin pool that it was seen with.
func asSeen(l lvRow) string {
	tags := `""`
	if len(l.Tags) > 0 {
		tags = `["` + strings.Join(l.Tags, `" && "`) + `"]`
	}
	return fmt.Sprintf(`lv_tags=%s && pool_lv="%s"`, tags, l.Pool)
}
