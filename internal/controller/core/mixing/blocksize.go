package mixing

import (
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Property keys that control the DRBD block size.
const (
	KeyBlockSize   = "DrbdOptions/Disk/block-size"
	KeyFreezeBlock = "Linstor/Drbd/freeze-block-size"
)

// defaultBlockBytes is DRBD's default block size, which is also the smallest.
const defaultBlockBytes = 512

// BlockSize returns the effective block size of a volume in bytes, or DRBD's default if none is set.
func BlockSize(w *model.World, d *model.Definition, vd *model.VolumeDefinition) int64 {
	v, set := prop.Get(KeyBlockSize, w.VolumeScope(d, vd).VolumeDefinitionOptions()...)
	n, err := strconv.ParseInt(v, 10, 64)
	if !set || err != nil {
		return defaultBlockBytes
	}
	return max(n, defaultBlockBytes)
}

// FrozenBlockSize returns the smallest block size, in bytes, that is frozen for a volume of a definition
// because data was written with it. It returns 0 if no block size is frozen.
func FrozenBlockSize(w *model.World, d *model.Definition) int64 {
	out := int64(0)
	for i := range d.Volumes {
		vd := &d.Volumes[i]
		if vd.Deleting != nil || !isFrozen(vd) {
			continue
		}
		if n := BlockSize(w, d, vd); out == 0 || n < out {
			out = n
		}
	}
	return out
}

func isFrozen(vd *model.VolumeDefinition) bool {
	v := vd.Props[KeyFreezeBlock]
	return strings.EqualFold(v, "true") || strings.EqualFold(v, "yes")
}

// checkBlockSize rejects storage whose blocks are larger than the block size that the volume's users have
// seen, because it could not perform their writes. A pool that already holds the replica is always accepted.
func checkBlockSize(w *model.World, d *model.Definition, r *model.Resource, number int, candidate disk) error {
	vd, ok := d.Volume(number)
	if !ok || !isFrozen(&vd) || isAlreadyInPool(w, r, number, candidate.pool) {
		return nil
	}
	st, _ := w.PoolStatus.Get(candidate.node, candidate.pool)
	have := BlockSize(w, d, &vd)
	if st == nil || st.MinIOSizeBytes <= have {
		return nil
	}
	return apierror.New(v1.FailInvalidBlockSize,
		"Volume %d of resource '%s' cannot be placed in storage pool '%s' on node '%s'.",
		number, d.Name, candidate.pool, candidate.node).
		Because("the minimum IO size of the pool is %d bytes, but the volume has been used with a block size of "+
			"%d bytes", st.MinIOSizeBytes, have).
		Fix("Choose a storage pool with a minimum IO size of at most %d bytes, "+
			"or copy the data to a new resource definition with '%s' set to %d.",
			have, KeyBlockSize, min(st.MinIOSizeBytes, maxBlockBytes)).
		Ref("RscDfn", d.Name).Ref("VlmNr", strconv.Itoa(number)).Ref("Node", r.Node).Ref("StorPool", candidate.pool)
}

// maxBlockBytes is the largest block size that DRBD supports.
const maxBlockBytes = 4096

// isAlreadyInPool reports whether the replica's volume is already stored in the pool.
func isAlreadyInPool(w *model.World, r *model.Resource, number int, pool string) bool {
	old, ok := w.Resources.Get(r.Definition, r.Node)
	if !ok || old.Diskless != model.Diskful {
		return false
	}
	v, ok := old.Volume(number)
	return ok && model.Key(v.Pool) == model.Key(pool)
}
