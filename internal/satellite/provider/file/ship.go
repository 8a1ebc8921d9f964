package file

import "github.com/holdfast-storage/holdfast/internal/satellite/provider"

var _ provider.IncrementalReceiver = Provider{}

// PlanRead returns the path of the snapshot's image, which is never modified.
func (Provider) PlanRead(
	pool provider.Pool, snap provider.Volume, have *provider.ObservedDevice,
) (provider.Access, error) {
	v, err := newVolume(pool, snap)
	if err != nil {
		return provider.Access{}, err
	}
	if _, err := v.checkComplete(have); err != nil {
		return provider.Access{}, err
	}
	return provider.Access{Path: v.img}, nil
}

// PlanReceive creates the image like that of a new volume, but marks it ready only after all data has been
// written, so that an interrupted transfer is never mistaken for a snapshot.
func (Provider) PlanReceive(
	pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.ObservedDevice,
) (provider.Access, error) {
	v, err := newVolume(pool, snap)
	if err != nil {
		return provider.Access{}, err
	}
	im := image{Phase: phaseReserved}
	if have != nil {
		if im, err = v.checkOwnership(have); err != nil {
			return provider.Access{}, err
		}
		if im.Phase == phaseReady && im.FileType != "" {
			return provider.Access{}, nil
		}
	}
	if state.Err != nil {
		return provider.Access{}, state.Err
	}
	if err := v.checkSpace(state, v.sizeKiB-im.Bytes/1024); err != nil {
		return provider.Access{}, err
	}
	a := provider.Access{Path: v.img}
	if have == nil {
		a.Open = append(a.Open, v.reserve())
	} else if im.FileType == "" && im.Phase != phaseReserved {
		im.Phase = phaseReserved
		a.Open = append(a.Open, v.writeSidecar(phaseReserved, 0))
	}
	if im.FileType == "" {
		a.Open = append(a.Open, v.createEmpty("create the empty image of the snapshot"))
	}
	size := v.allocate(0) // The steps are: extend the image, sync it, write the sidecar.
	flush := size[1]
	flush.Why = "make the snapshot durable"
	a.Open = append(a.Open, v.writeSidecar(phaseAllocating, 0), size[0])
	a.Close = []provider.Step{flush, v.writeSidecar(phaseReady, v.sizeKiB)}
	return a, nil
}

// PlanReceiveIncremental creates the image as a copy of an earlier snapshot's image, sharing its blocks.
// After an interruption, the copy is repeated.
func (p Provider) PlanReceiveIncremental(
	pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.ObservedDevice,
	base provider.Volume,
	haveBase *provider.ObservedDevice,
) (provider.Access, error) {
	dst, err := newVolume(pool, snap)
	if err != nil {
		return provider.Access{}, err
	}
	src, err := newVolume(pool, base)
	if err != nil {
		return provider.Access{}, err
	}
	im := image{Phase: phaseReserved}
	if have != nil {
		if im, err = dst.checkOwnership(have); err != nil || (im.Phase == phaseReady && im.FileType != "") {
			return provider.Access{}, err
		}
	}
	from, err := src.checkComplete(haveBase)
	if err != nil {
		return provider.Access{}, err
	}
	if state.Err != nil {
		return provider.Access{}, state.Err
	}
	if err := checkSpaceForCopy(pool, state, haveBase); err != nil {
		return provider.Access{}, err
	}
	steps := dst.copySteps(state, src.img, haveBase, from, im, have == nil, "snapshot")
	// The image becomes ready only after all differences have been written, so the last two steps (sync and
	// sidecar) belong to Close.
	ready := len(steps) - 2
	return provider.Access{Path: dst.img, Open: steps[:ready], Close: steps[ready:]}, nil
}
