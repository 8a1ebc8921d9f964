package drbdalloc

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// mayShareKey reports whether a new encrypted volume can avoid its initial sync, or let its peers do so.
//
// Storage that reads as zeros decrypts to the same data on all nodes, if they use the same volume key, cipher and
// sector size. Replicas that are created together therefore get one key. They still start with a full sync,
// unless CompareBlankVolumes finds that they do read the same: a node may be too old to use the key, choose another
// sector size, or format after a restart of the controller, which does not store the key.
func mayShareKey(tx *model.Tx, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume) bool {
	if vd.Initialized || v.From != nil || v.HotAdd != "" || isInitialSyncForced(tx.World, d) {
		return false
	}
	stack := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeLuks, v1.LayerTypeStorage}
	st, known := tx.PoolStatus.Get(r.Node, v.Pool)
	readsZeros := known && !st.Unzeroed && desired.IsZeroFilled(tx.World, r.Node, v.Pool, nil)
	if !readsZeros || !slices.Equal(r.Stack, stack) {
		return false
	}
	// As in chooseStartMode, the winner must know about the replica from the start.
	return v.Start == string(drbd.StartWinner) || !existedBefore(tx, d.Name, vd.Props[KeyWinner], v.Number)
}

// CompareBlankVolumes lets the replicas that share the winner's key skip the initial sync, if their new containers read
// the same as that of the winner. digestOf returns the link.BlankDigestID of a current report, or "".
//
// A node withholds its volume from DRBD while SharesKey is set, so each digest predates all writes. The winner waits
// only until its own digest is recorded.
func CompareBlankVolumes(tx *model.Tx, d *model.Definition, digestOf func(r *model.Resource, volume int) string) {
	for _, vd := range d.Volumes {
		var sharing []*model.Resource
		winner, _ := tx.Resources.Get(d.Name, vd.Props[KeyWinner])
		for r := range tx.Resources.Under(d.Name) {
			if v, _ := r.Volume(vd.Number); r != winner && v.SharesKey {
				sharing = append(sharing, r)
			}
		}
		want, isExpected := winnerDigest(tx, vd, winner, len(sharing) > 0, digestOf)
		for _, r := range sharing {
			v, _ := r.Volume(vd.Number)
			if isExpected && isUndisturbed(vd, r) && !v.Created && v.Start == string(drbd.StartFull) {
				have := digestOf(r, vd.Number)
				if have == "" || want == "" {
					continue
				}
				if have == want {
					v.Start = string(drbd.StartSkip)
				}
			}
			v.SharesKey = false
			putVolume(tx, r, v)
		}
	}
}

// winnerDigest records the winner's digest for as long as it is needed, and returns it. isExpected is false if there
// will be none.
func winnerDigest(
	tx *model.Tx, vd model.VolumeDefinition, winner *model.Resource, isNeeded bool,
	digestOf func(*model.Resource, int) string,
) (digest string, isExpected bool) {
	if winner == nil {
		return "", false
	}
	old, _ := winner.Volume(vd.Number)
	v := old
	switch {
	case !isNeeded || !isUndisturbed(vd, winner) || (v.SharesKey && v.Created):
		v.SharesKey, v.BlankDigest = false, ""
	case v.SharesKey:
		v.BlankDigest = digestOf(winner, vd.Number)
		v.SharesKey = v.BlankDigest == ""
	}
	if v.SharesKey != old.SharesKey || v.BlankDigest != old.BlankDigest {
		putVolume(tx, winner, v)
	}
	return v.BlankDigest, v.SharesKey || v.BlankDigest != ""
}

// isUndisturbed reports whether a replica still has its first disk, with its first size. A resize writes zeros through
// LUKS, which DRBD's bitmap does not record.
func isUndisturbed(vd model.VolumeDefinition, r *model.Resource) bool {
	hasFirstDisk := r.Diskless == model.Diskful && r.Toggle == model.ToggleNone && r.DiskRemovalCount == 0
	return hasFirstDisk && r.Deleting == nil && r.DeletionCount == 0 && vd.Resize == nil && vd.Deleting == nil
}

func putVolume(tx *model.Tx, r *model.Resource, v model.Volume) {
	next := *r
	next.Volumes = slices.Clone(r.Volumes)
	next.Volumes[slices.IndexFunc(r.Volumes, func(o model.Volume) bool { return o.Number == v.Number })] = v
	tx.PutResource(&next)
}
