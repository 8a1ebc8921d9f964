package route

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// snapshotCopies returns the fields snap_names and copy_all_snaps, which all requests that add disks share.
func snapshotCopies(body any) (names []string, all bool) {
	switch in := body.(type) {
	case *[]v1.ResourceCreate:
		for _, one := range *in {
			names, all = append(names, one.SnapNames...), all || one.CopyAllSnaps
		}
	case *v1.ResourceCreate:
		return in.SnapNames, in.CopyAllSnaps
	case *v1.ResourceMakeAvailable:
		return in.SnapNames, in.CopyAllSnaps
	case *v1.AutoPlaceRequest:
		return in.SnapNames, in.CopyAllSnaps
	case *v1.ResourceGroupAdjust:
		return in.SnapNames, in.CopyAllSnaps
	case *v1.ResourceGroupModify:
		return in.SnapNames, in.CopyAllSnaps
	}
	return names, all
}
