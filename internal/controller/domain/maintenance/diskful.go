package maintenance

import (
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Keys of the properties by which diskless replicas in use get a disk.
const (
	keyAutoDiskful = "DrbdOptions/auto-diskful"
	keyCleanup     = "DrbdOptions/auto-diskful-allow-cleanup"
)

// GiveDisks gives disks to the diskless replicas that have been in use for long
// enough, and removes the replicas that are surplus once such a disk is complete. It
// says what it did.
func GiveDisks(tx *model.Tx) []string {
	var out []string
	for _, d := range slices.Collect(tx.Definitions.All) {
		if d.Deleting != nil || !replica.Replicated(d) {
			continue
		}
		for _, r := range replica.Replicas(tx.World, d.Name) {
			switch {
			case diskDue(tx, d, r):
				out = append(out, giveDisk(tx, d, r)...)
			case r.Props[replica.KeyDiskfulBy] == replica.ByAutoDiskful:
				out = append(out, cleanUp(tx, d, r)...)
			}
		}
	}
	return out
}

func diskDue(tx *model.Tx, d *model.Definition, r *model.Resource) bool {
	if r.Diskless == model.Diskful || r.Toggle != model.ToggleNone || r.Deleting != nil || r.Inactive || replica.GivenUp(tx.World, r.Node) {
		return false
	}
	st, ok := tx.ResourceStatus.Get(d.Name, r.Node)
	if !ok || st.InUseSince == nil || !replica.InUse(tx.World, r) {
		return false
	}
	v, _ := prop.Get(keyAutoDiskful, tx.AddReplica(tx.Scope(d), r.Node, r.Props).AutoDiskfulOptions()...)
	minutes, err := strconv.Atoi(v)
	return err == nil && minutes > 0 && tx.Now.Sub(*st.InUseSince) >= time.Duration(minutes)*time.Minute
}

func giveDisk(tx *model.Tx, d *model.Definition, r *model.Resource) []string {
	one := v1.FlexInt(1)
	filter := v1.AutoSelectFilter{AdditionalPlaceCount: &one, NodeNameList: []string{r.Node}}
	if _, err := placement.Autoplace(tx, nil, d.Name, &filter, nil); err != nil {
		return nil
	}
	if now, ok := tx.Resources.Get(d.Name, r.Node); ok {
		replica.SetProp(tx, now, replica.KeyDiskfulBy, replica.ByAutoDiskful)
	}
	return []string{"resource '" + d.Name + "' on node '" + r.Node + "' gets a disk, as it has been in use without one for long"}
}

// cleanUp removes one surplus replica when a disk that was given automatically is
// complete. What a user has made stays.
func cleanUp(tx *model.Tx, d *model.Definition, r *model.Resource) []string {
	if v, ok := prop.Get(keyCleanup, tx.AddReplica(tx.Scope(d), r.Node, r.Props).AutoDiskfulOptions()...); ok && !prop.IsTrue(v) {
		return nil
	}
	want := replica.Wanted(tx.World, d)
	if want == 0 || !replica.HasDisk(r) || !replica.UpToDate(tx.World, r) || replica.Staying(tx.World, d.Name) <= want {
		return nil
	}
	for _, o := range surplus(tx.World, d, r) {
		if replica.OtherUpToDate(tx.World, d.Name, o.Node) != nil {
			replica.Delete(tx, o)
			return []string{"resource '" + d.Name + "' on node '" + o.Node + "' is removed: node '" + r.Node + "' has a complete disk now, and " +
				strconv.Itoa(want) + " are wanted"}
		}
	}
	return nil
}

// surplus lists the replicas that may go, those that got their disk by the way first.
func surplus(w *model.World, d *model.Definition, keep *model.Resource) []*model.Resource {
	var out []*model.Resource
	for _, o := range replica.Replicas(w, d.Name) {
		if o.Node != keep.Node && byHand(o) < 2 && replica.HasDisk(o) && !replica.InUse(w, o) && o.Props[replica.KeyMigrateFrom] == "" {
			out = append(out, o)
		}
	}
	slices.SortStableFunc(out, func(a, b *model.Resource) int { return byHand(a) - byHand(b) })
	return out
}

func byHand(r *model.Resource) int {
	switch r.Props[replica.KeyDiskfulBy] {
	case replica.ByAutoDiskful, replica.ByMakeAvailable:
		return 0
	case replica.ByAutoPlacer:
		return 1
	}
	return 2
}
