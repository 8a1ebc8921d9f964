package lvm

// Removing a thin volume only drops its mappings, so VDO would keep its blocks forever. They must be discarded first.
// That takes long and cannot be undone, so the deletion only renames the volume, which is atomic, and the sweep does
// the rest.

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	// deletedPrefix is followed by the UUID in the name of a volume that waits for its discard. No resource can have
	// such a name.
	deletedPrefix = "holdfast.deleted."
	// noteDeleted lists the UUIDs of those volumes in PoolState.Notes.
	noteDeleted = "deleted"
)

// deletedUUID returns the UUID of a volume that waits for its discard, or "". Its name and its tag must agree.
func deletedUUID(l lvRow) string {
	if uuid, several := uuidOf(l.Tags); !several && l.Name == deletedPrefix+uuid {
		return uuid
	}
	return ""
}

// noteDeletedVolumes adds noteDeleted to the state of a pool.
func noteDeletedVolumes(s *provider.PoolState, b backing, lvs map[string]lvRow) {
	var uuids []string
	for _, name := range slices.Sorted(maps.Keys(lvs)) {
		if uuid := deletedUUID(lvs[name]); uuid != "" && lvs[name].Pool == b.thinPool {
			uuids = append(uuids, uuid)
		}
	}
	if len(uuids) > 0 && s.DeleteErr() == nil {
		s.Notes = map[string]string{noteDeleted: strings.Join(uuids, " ")}
	}
}

func deferRemovalStep(b backing, want provider.Volume) provider.Step {
	name := b.qualifiedName(want.Name)
	s := newStep(provider.EffectDestroy, "delete volume "+name+"; VDO releases its space in the background",
		command("lvrename", name, b.qualifiedName(deletedPrefix+want.UUID)))
	s.Destructive = true
	return s
}

// planDiscards returns the steps that complete the deferred removals in a pool, one list per volume.
func planDiscards(b backing, s provider.PoolState) (out [][]provider.Step) {
	for uuid := range strings.FieldsSeq(s.Notes[noteDeleted]) {
		v := provider.Volume{Name: deletedPrefix + uuid, UUID: uuid}
		name := b.qualifiedName(v.Name)
		discard := newStep(provider.EffectDestroy, "discard the blocks of the deleted volume "+name,
			hostio.Command("blkdiscard", "--verbose", "--step", "256M", "/dev/"+name))
		remove := newStep(provider.EffectDestroy, "remove the deleted volume "+name,
			command("lvremove", "--yes", "--select", selectByUUID(uuid), name))
		discard.Destructive, remove.Destructive = true, true
		out = append(out, []provider.Step{activateStep(b, v), discard, remove})
	}
	return out
}
