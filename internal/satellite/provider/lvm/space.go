package lvm

import (
	"cmp"
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

func unknownSpace() provider.Space { return provider.Space{DataPercent: -1, MetaPercent: -1} }

// poolState returns the capacity and usability of one pool.
func poolState(p provider.Pool, b backing, f scanResult) provider.PoolState {
	g, ok := f.vgs[b.vg]
	if !ok {
		return provider.PoolState{Space: unknownSpace(), Err: missingVGError(p, b, f.vgsErrors)}
	}
	if p.IdentityChanged(g.UUID) {
		return provider.PoolState{Space: unknownSpace(), Identity: g.UUID, Err: vgMismatchError(p, b, g)}
	}
	if min(g.Size, g.Free, g.Extent) < 0 || g.MissingPV < 0 {
		return provider.PoolState{Space: unknownSpace(), Identity: g.UUID, Err: provider.UnparsableError("vgs", b.vg)}
	}
	if b.thinPool != "" {
		return thinState(p, b, g, f)
	}
	s := provider.PoolState{
		Space:    unknownSpace(),
		Identity: g.UUID,
		Err:      cmp.Or(checkVolumeGroup(p, g), checkLocking(p, g)),
	}
	s.Space.TotalKiB, s.Space.FreeKiB = g.Size.kib(), g.Free.kib()
	s.Space.GranularityKiB, s.Space.MinIOSizeBytes = g.Extent.kib(), g.blockBytes
	pvs, err := choosePVs(p, g, f)
	if s.Err == nil && err != nil {
		s.Err = err
	}
	if pvs != "" {
		s.Notes = map[string]string{notePVs: pvs}
	}
	if g.raid.isSet() {
		extent := g.Extent.kib()
		s.Space.TotalKiB = g.raid.usableKiB(g.Size.kib(), extent)
		s.Space.FreeKiB = g.raid.usableKiB(g.Free.kib(), extent)
		s.Space.GranularityKiB = extent * int64(g.raid.dataDisks())
		s.Notes = map[string]string{notePVs: pvs, noteRAID: g.raid.tag()}
	}
	return s
}

func thinState(p provider.Pool, b backing, g volumeGroup, f scanResult) provider.PoolState {
	l, ok := f.lvs[b.vg][b.thinPool]
	if !ok || !l.isThinPool() {
		return provider.PoolState{Space: unknownSpace(), Err: missingThinPoolError(p, b, ok)}
	}
	if l.Size < 0 || l.Chunk < 0 {
		return provider.PoolState{Space: unknownSpace(), Identity: g.UUID,
			Err: provider.UnparsableError("lvs", b.qualifiedName(b.thinPool))}
	}
	s := provider.PoolState{Space: unknownSpace(), Identity: g.UUID, Err: checkVolumeGroup(p, g)}
	s.Space.TotalKiB = l.Size.kib()
	s.Space.DataPercent, s.Space.MetaPercent = float64(l.Data), float64(l.Meta)
	s.Space.GranularityKiB, s.Space.MinIOSizeBytes = thinGranularity(g.Extent.kib(), l.Chunk.kib()), g.blockBytes
	s.Space.ChunkKiB = l.Chunk.kib()
	if l.Data >= 0 {
		s.Space.FreeKiB = int64(float64(l.Size.kib()) * (100 - float64(l.Data)) / 100)
	}
	if s.Err == nil {
		s.ExtendableKiB = g.raid.usableKiB(g.Free.kib(), g.Extent.kib())
		if s.Full, s.Err = checkThinPool(p, b, l); s.Err == nil && (l.Data < 0 || l.Meta < 0) {
			s.Err = inactiveThinPoolError(p, b)
			s.Notes = map[string]string{noteInactive: "true"}
		}
	}
	if attr(l.Attr, 7) != 'z' {
		s.UnzeroedChunkKiB = l.Chunk.kib()
	}
	if g.hasVDO() {
		s = limitToVDO(s, p, b, f.lvs[b.vg][vdoPoolName(b)])
		noteDeletedVolumes(&s, b, f.lvs[b.vg])
	}
	return s
}

// thinGranularity returns the unit to which LVM rounds a virtual size. Space is allocated in chunks but sizes
// are stored in whole extents, so a chunk size below the extent size has no effect.
func thinGranularity(extentKiB, chunkKiB int64) int64 {
	if chunkKiB <= extentKiB || extentKiB <= 0 {
		return max(extentKiB, chunkKiB)
	}
	return roundUp(chunkKiB, extentKiB)
}

func roundUp(n, unit int64) int64 {
	if unit <= 1 {
		return n
	}
	if rest := n % unit; rest != 0 {
		return n - rest + unit
	}
	return n
}

func missingVGError(p provider.Pool, b backing, cause string) error {
	if cause == "" {
		cause = "vgs does not list it"
	}
	// XOSTOR recognizes a diskless host by the end of this message.
	return apierror.New(v1.FailStoragePoolConfigurationError,
		"Cannot use storage pool '%s': Volume group '%s' not found", p.Name, b.vg).
		Because("%s", cause).
		Fix("Attach the disks of the volume group, create it with vgcreate, or correct StorDriver/StorPoolName.").
		Ref("StorPool", p.Name)
}

func vgMismatchError(p provider.Pool, b backing, g volumeGroup) error {
	return apierror.New(v1.FailStoragePoolConfigurationError,
		"volume group %s is not the group on which storage pool %s was created", b.vg, p.Name).
		Because("its UUID is %s instead of %s", g.UUID, p.Props[provider.KeyIdentity]).
		Fix("Attach the disks of the pool's volume group. To use the current volume group for the pool instead, "+
			"delete the pool's property '%s'.", provider.KeyIdentity).
		Ref("StorPool", p.Name)
}

func missingThinPoolError(p provider.Pool, b backing, nameTaken bool) error {
	cause := "there is no logical volume of that name"
	if nameTaken {
		cause = "the logical volume of that name is not a thin pool"
	}
	return apierror.New(v1.FailStoragePoolConfigurationError, "cannot use thin pool %s of storage pool %s",
		b.qualifiedName(b.thinPool), p.Name).
		Because("%s", cause).
		Fix("Create it with lvcreate --type thin-pool, or correct StorDriver/StorPoolName.").
		Ref("StorPool", p.Name)
}

// checkVolumeGroup returns an error if nothing can be allocated in the group. In such a state, LVM fails with
// a message like "Cannot change VG ... while PVs are missing".
func checkVolumeGroup(p provider.Pool, g volumeGroup) error {
	f := apierror.New(v1.FailStoragePoolConfigurationError, "cannot change volume group %s of storage pool %s",
		g.Name, p.Name).
		Ref("StorPool", p.Name)
	switch {
	case g.MissingPV > 0 && int(g.MissingPV) <= g.raid.tolerance():
		return f.Because("a disk of its RAID is missing; the existing volumes keep working").Fix("%s", repairAdvice(g))
	case g.MissingPV > 0 || attr(g.Attr, 3) == 'p':
		return f.Because("%d of its physical volumes are missing", max(int64(g.MissingPV), 1)).
			Fix("Attach the missing disks and run vgextend --restoremissing, " +
				"or remove them with vgreduce --removemissing.")
	case attr(g.Attr, 2) == 'x':
		return f.Because("it is exported").Fix("Run vgimport %s on the node that should use it.", g.Name)
	case attr(g.Attr, 0) == 'r':
		return f.Because("it is read-only").Fix("Run vgchange --permission rw %s.", g.Name)
	}
	return nil
}

// checkThinPool returns an error if a thin pool cannot accept new volumes or data; see "Data space
// exhaustion" and "Metadata check and repair" in lvmthin(7). dataFull reports that only the data space is
// exhausted. Deleting a volume requires writable metadata.
func checkThinPool(p provider.Pool, b backing, l lvRow) (dataFull bool, err error) {
	name := b.qualifiedName(b.thinPool)
	f := apierror.New(v1.FailStoragePoolConfigurationError, "cannot use thin pool %s of storage pool %s", name, p.Name).
		Ref("StorPool", p.Name)
	full := apierror.New(v1.FailNotEnoughFreeSpace, "thin pool %s of storage pool %s is full", name, p.Name).
		Ref("StorPool", p.Name)
	const (
		minGrowthMiB = 64
		needsSpace   = "If the volume group has no free space, add a disk with vgextend first."
	)
	sizeMiB := l.Size.kib() >> 10
	extendMeta := fmt.Sprintf("'lvextend --poolmetadatasize +%dm %s'", max(minGrowthMiB, sizeMiB/1000), name)
	health := attr(l.Attr, 8)
	switch {
	case l.CheckNeeded == "check needed":
		return false, f.Because("its metadata needs a check, which happens after the metadata space was exhausted").
			Fix("Stop the satellite and all users of the pool's volumes. Run 'drbdadm down' for their resources, "+
				"then 'lvchange -an --select pool_lv=%s %s', 'lvchange -an %s', 'lvconvert --yes --repair %[3]s' "+
				"and %s. Start the satellite again.", b.thinPool, b.vg, name, extendMeta)
	case health == 'F' || l.Health == "failed":
		return false, f.Because("it has failed and cannot perform I/O").
			Fix("Check the kernel log for disk errors, deactivate the pool's volumes and run lvconvert --repair %s.",
				name)
	case health == 'M' || l.Health == "metadata_read_only":
		return false, full.Because("its metadata is read-only, which happens when the metadata space is exhausted").
			Fix("Extend the metadata with %s; nothing can be deleted until then. %s", extendMeta, needsSpace)
	case health == 'p' || l.Health == "partial":
		return false, f.Because("some of its physical volumes are missing").
			Fix("Attach the missing disks, then run lvchange --refresh %s.", name)
	case l.Meta >= 100:
		return false, full.Because("its metadata space is exhausted").
			Fix("Extend the metadata with %s; nothing can be deleted until then. %s", extendMeta, needsSpace)
	case health == 'D' || l.Health == "out_of_data":
		return true, full.Because("its data space is exhausted, so writes block or fail").
			Fix("Delete snapshots or resources in it, or extend it with 'lvextend --size +%dm %s'. %s",
				max(minGrowthMiB, sizeMiB/5), name, needsSpace)
	}
	return false, nil
}

func inactiveThinPoolError(p provider.Pool, b backing) error {
	return apierror.New(v1.FailStoragePoolConfigurationError, "thin pool %s of storage pool %s is not active",
		b.qualifiedName(b.thinPool), p.Name).
		Because("its usage is unknown while it is inactive").
		Fix("Activate it with lvchange -ay -K %s.",
			b.qualifiedName(b.thinPool)).
		Ref("StorPool", p.Name)
}
