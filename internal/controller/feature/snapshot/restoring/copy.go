package restoring

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// needsCopy reports whether a replica cannot share the blocks of a snapshot. DRBD may be added or removed,
// because it does not move the data.
func needsCopy(w *model.World, in Request, n model.SnapshotNode) bool {
	if len(in.To.Stack) > 0 && !slices.Equal(withoutDRBD(in.To.Stack), withoutDRBD(n.Stack)) {
		return true
	}
	return slices.ContainsFunc(n.Devices, func(dev model.SnapshotDevice) bool {
		from, exists := w.Pools.Get(n.Node, dev.Pool)
		to, targetExists := w.Pools.Get(n.Node, in.poolName(dev))
		if !exists || !targetExists {
			return false
		}
		return backingStorage(from) != backingStorage(to) || !capability.Of(from.Kind).Has(capability.Snapshots)
	})
}

func withoutDRBD(stack []v1.LayerType) []v1.LayerType {
	return slices.DeleteFunc(slices.Clone(stack), func(l v1.LayerType) bool { return l == v1.LayerTypeDrbd })
}

// copyFor turns a volume that is restored from a snapshot into the target of a copy.
func copyFor(
	w *model.World, in Request, to destination, dev model.SnapshotDevice, stack []v1.LayerType, v *model.Volume,
) error {
	n := to.from
	if err := checkCopy(w, in, to, stack, v.Pool); err != nil {
		return err
	}
	if err := checkSectorSize(w, in, to, dev, v.Pool); err != nil {
		return err
	}
	c := &model.Copy{Pool: dev.Pool, SizeKiB: dataKiB(w, in.Snapshot, n, dev), Layer: v1.LayerTypeStorage}
	if to.node != n.Node {
		c.Node = n.Node
	}
	v.From.Copy, v.From.DataID, v.From.ExternalMetadata = c, "", false
	wasEncrypted, isEncrypted := model.HasLayer(n.Stack, v1.LayerTypeLuks), model.HasLayer(stack, v1.LayerTypeLuks)
	switch {
	case wasEncrypted && isEncrypted:
		// The ciphertext is copied with its header, so that unallocated ranges stay unallocated.
		c.SizeKiB += headerKiB(n, dev)
		return nil
	case wasEncrypted:
		if err := checkDecryptable(w, in, dev); err != nil {
			return err
		}
		c.Key, v.Key, v.FormerKey = dev.Key, "", ""
	case isEncrypted:
		c.Layer = v1.LayerTypeLuks
	}
	if model.HasLayer(stack, v1.LayerTypeBcache) {
		c.Layer = v1.LayerTypeBcache // its superblock precedes the data
	}
	isIdentical := in.Snapshot.ReplicasIdentical && n.Suspicion == ""
	if isIdentical && model.HasLayer(n.Stack, v1.LayerTypeDrbd) && dev.UsableKiB > 0 {
		// Every replica gets the same data, followed by zeros.
		v.From.DataID = in.Snapshot.UUID + "/copy"
	}
	return nil
}

// checkSectorSize rejects a pool whose sectors are larger than those that the data was written with. File systems
// and partition tables depend on that size.
func checkSectorSize(w *model.World, in Request, to destination, dev model.SnapshotDevice, pool string) error {
	written := int64(512)
	if st, ok := w.PoolStatus.Get(to.from.Node, dev.Pool); ok {
		written = max(written, st.MinIOSizeBytes)
	}
	source, _ := w.Definitions.Get(in.Snapshot.Definition)
	if vd, ok := source.Volume(dev.Number); ok {
		written = max(written, mixing.BlockSize(w, source, &vd))
	}
	if st, ok := w.PoolStatus.Get(to.node, pool); ok && st.MinIOSizeBytes > written {
		return copyRefusal(v1.FailInvalidBlockSize, in, to.node).
			Because("storage pool '%s' has sectors of %d bytes, but the data was written with %d",
				pool, st.MinIOSizeBytes, written).Fix("Choose another storage pool, or copy the files instead.")
	}
	return nil
}

// checkDecryptable rejects a snapshot whose passphrase or whose size of data is not certain.
func checkDecryptable(w *model.World, in Request, dev model.SnapshotDevice) error {
	if dev.Key == "" || dev.FormerKey != "" || dev.UsableKiB == 0 {
		return apierror.New(v1.FailInvalidLayerStack, "Volume %d of '%s' cannot be decrypted into resource '%s'.",
			dev.Number, in.Snapshot.Definition, in.To.Name).
			Because("the snapshot is from LINSTOR or an earlier version, or the volume was being changed").
			Fix("Restore or clone it with its own layers first, and then clone the result with --layer-list.")
	}
	_, err := volumekey.MasterKey(w)
	return err
}

// copyNotes returns the messages for a request that has started a copy.
func copyNotes(d *model.Definition, parts []model.SnapshotNode) []v1.ApiCallRc {
	out := []v1.ApiCallRc{{RetCode: v1.MaskInfo, ObjRefs: map[string]string{v1.RefCopyTarget: d.Name},
		Message: "The nodes are copying the data. Resource '" + d.Name + "' can be used once they have finished.",
		Details: "'operation list --resources " + d.Name + "' shows the progress."}}
	wasEncrypted := slices.ContainsFunc(parts, func(n model.SnapshotNode) bool {
		return model.HasLayer(n.Stack, v1.LayerTypeLuks)
	})
	if len(d.Stack) > 0 && wasEncrypted && !model.HasLayer(d.Stack, v1.LayerTypeLuks) {
		out = append(out, v1.ApiCallRc{RetCode: v1.WarnInvalidConfig,
			Message:    "Resource '" + d.Name + "' stores the data unencrypted, although its source is encrypted.",
			Cause:      "Its layer list has no LUKS.",
			Correction: "If that is not intended, delete it and use a layer list with luks."})
	}
	return out
}

func copyRefusal(code v1.Code, in Request, node string) *apierror.Error {
	return apierror.New(code, "The data of '%s' cannot be copied to resource '%s' on node '%s'.",
		in.Snapshot.Definition, in.To.Name, node).Ref("RscDfn", in.To.Name).Ref("Node", node)
}

// checkCopy rejects the targets that a node cannot write to.
func checkCopy(w *model.World, in Request, to destination, stack []v1.LayerType, pool string) error {
	reject := func(code v1.Code) *apierror.Error { return copyRefusal(code, in, to.node) }
	n := to.from
	p, _ := w.Pools.Get(to.node, pool)
	staysEncrypted := model.HasLayer(n.Stack, v1.LayerTypeLuks) && model.HasLayer(stack, v1.LayerTypeLuks)
	st, _ := w.NodeStatus.Get(to.node)
	isShared := func(r *model.Resource) bool { return sharedpool.Space(w, r) != "" }
	switch {
	case st.Host == nil || !st.Host.CanCopy:
		return reject(v1.FailSnapshotsNotSupported).Because("its satellite is too old to copy data").
			Fix("Upgrade the satellite.")
	case p.Diskless() || capability.Of(p.Kind).Stack != nil:
		return reject(v1.FailInvalidStoragePoolName).
			Because("storage pool '%s' is of kind %s, which has no local block devices", p.Name, p.Kind).
			Fix("Choose another storage pool.").Ref("StorPoolDfn", p.Name)
	case p.UsesLvmlockd() && slices.ContainsFunc(CopyingReplicas(w, in.To.Name), isShared):
		return reject(v1.FailInvalidStoragePoolName).
			Because("storage pool '%s' is shared, so only one node can write to it", p.Name).
			Fix("Name one node, and add the others once the data has been copied.")
	case model.HasLayer(stack, v1.LayerTypeNvme):
		return reject(v1.FailInvalidLayerStack).Because("the layer list contains NVME").
			Fix("Use a layer list without it, such as %s.", formatStack(n.Stack))
	case staysEncrypted && model.HasLayer(stack, v1.LayerTypeBcache):
		return reject(v1.FailInvalidLayerStack).Because("BCACHE cannot be added to encrypted data").
			Fix("Use the layer CACHE or WRITECACHE instead.")
	}
	return nil
}

// checkSpace rejects a copy whose storage pools are too small.
func checkSpace(w *model.World, d *model.Definition, spec replica.Spec) error {
	for _, vd := range d.Volumes {
		one := *d
		one.Volumes, spec.Pool = []model.VolumeDefinition{vd}, spec.Restored[vd.Number].Pool
		if err := placement.CheckReplicaSpace(w, &one, spec); err != nil {
			return err
		}
	}
	return nil
}

// CopyingReplicas returns the replicas of a definition that are waiting for a copy to complete.
func CopyingReplicas(w *model.World, definition string) []*model.Resource {
	var out []*model.Resource
	for r := range w.Resources.Under(definition) {
		if r.IsCopying() {
			out = append(out, r)
		}
	}
	return out
}

// finishCopies lets the replicas of a definition start once all of them have their data. Until then, the
// resource cannot be used, so a copy that fails or is canceled can always be deleted.
func finishCopies(tx *model.Tx, d *model.Definition) {
	replicas := CopyingReplicas(tx.World, d.Name)
	for _, r := range replicas {
		if !isCopied(tx.World, d, r) {
			return
		}
	}
	markCopied(tx, replicas)
}

func isCopied(w *model.World, d *model.Definition, r *model.Resource) bool {
	st, ok := replica.CurrentStatus(w, r)
	return ok && !slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		vd, _ := d.Volume(v.Number)
		vs, _ := st.Volume(v.Number)
		done := vs.Copy != nil && vs.Copy.Done
		return v.IsCopying() && vd.Deleting == nil && !done
	})
}

func markCopied(tx *model.Tx, replicas []*model.Resource) {
	for _, r := range replicas {
		next := *r
		next.Volumes = slices.Clone(r.Volumes)
		for i, v := range next.Volumes {
			if v.IsCopying() {
				from := *v.From
				from.Copy, from.Copied = nil, true
				next.Volumes[i].From = &from
			}
		}
		tx.PutResource(&next)
	}
}

// copyError returns a permanent error that a node has reported for a copy to a definition, or nil.
func copyError(w *model.World, definition string) error {
	for _, r := range CopyingReplicas(w, definition) {
		st, ok := replica.CurrentStatus(w, r)
		if !ok || st.Problem == nil {
			continue
		}
		p := st.Problem
		isPermanent := slices.ContainsFunc([]v1.Code{v1.FailNotEnoughFreeSpace, v1.FailNotFoundSnapshot},
			func(c v1.Code) bool { return c.Number() == p.RetCode.Number() })
		if isPermanent || p.ObjRefs[link.RefFailedCopy] != "" {
			return apierror.New(p.RetCode, "The data was not copied to resource '%s' on node '%s'.",
				definition, r.Node).
				Because("%s", p.Cause).Fix("%s", p.Correction).Ref("RscDfn", definition).Ref("Node", r.Node)
		}
	}
	return nil
}

// Progress returns the progress of the slowest replica of a copy, or nil if none has reported any.
func Progress(w *model.World, definition string) (out *v1.BackupProgress) {
	if sourceProblem(w, definition) != "" {
		return nil
	}
	for _, r := range CopyingReplicas(w, definition) {
		st, ok := replica.CurrentStatus(w, r)
		if !ok || !w.Online(r.Node) || st.Problem != nil {
			return nil
		}
		var sum link.CopyReport
		for _, v := range st.Volumes {
			if c := v.Copy; c != nil {
				sum.TotalKiB, sum.CopiedKiB = sum.TotalKiB+c.TotalKiB, sum.CopiedKiB+c.CopiedKiB
				sum.RateKiB, sum.RemainingMS = sum.RateKiB+c.RateKiB, max(sum.RemainingMS, c.RemainingMS)
			}
		}
		if sum.TotalKiB == 0 {
			return nil
		}
		if percent := int(min(100*sum.CopiedKiB/sum.TotalKiB, 99)); out == nil || percent < out.Percent {
			out = &v1.BackupProgress{Percent: percent, RateKiB: sum.RateKiB, RemainingMS: sum.RemainingMS}
		}
	}
	return out
}
