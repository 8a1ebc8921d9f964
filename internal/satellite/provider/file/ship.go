package file

import "github.com/holdfast-storage/holdfast/internal/satellite/provider"

var _ provider.IncrementalReceiver = Provider{}

// PlanRead gives the path of a snapshot's image: it is a file that nobody changes.
func (Provider) PlanRead(pool provider.Pool, snap provider.Volume, have *provider.Observed) (provider.Access, error) {
	v, err := newVolume(pool, snap)
	if err != nil {
		return provider.Access{}, err
	}
	if _, err := v.whole(have); err != nil {
		return provider.Access{}, err
	}
	return provider.Access{Path: v.img}, nil
}

// PlanReceive makes the image as that of a new volume, and notes that it is ready only once all
// has been written: what was cut off is never taken for a snapshot.
func (Provider) PlanReceive(pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.Observed) (provider.Access, error) {
	v, err := newVolume(pool, snap)
	if err != nil {
		return provider.Access{}, err
	}
	im := image{Phase: phaseReserved}
	if have != nil {
		if im, err = v.own(have); err != nil {
			return provider.Access{}, err
		}
		if im.Phase == phaseReady && im.Kind != "" {
			return provider.Access{}, nil
		}
	}
	if state.Err != nil {
		return provider.Access{}, state.Err
	}
	if err := v.fits(state, v.sizeKiB-im.Bytes/1024); err != nil {
		return provider.Access{}, err
	}
	a := provider.Access{Path: v.img}
	if have == nil {
		a.Open = append(a.Open, v.reserve())
	} else if im.Kind == "" && im.Phase != phaseReserved {
		im.Phase = phaseReserved
		a.Open = append(a.Open, v.mark(phaseReserved, 0))
	}
	if im.Kind == "" {
		a.Open = append(a.Open, v.createEmpty("create the empty image of the snapshot"))
	}
	size := v.allocate(0)
	flush := size[1]
	flush.Why = "make the snapshot durable"
	a.Open = append(a.Open, v.mark(phaseAllocating, 0), size[0])
	a.Close = []provider.Step{flush, v.mark(phaseReady, v.sizeKiB)}
	return a, nil
}

// PlanReceiveIncremental makes the image as a copy of an earlier snapshot's, sharing its blocks. One that was
// cut off is copied anew.
func (p Provider) PlanReceiveIncremental(pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.Observed, base provider.Volume, haveBase *provider.Observed) (provider.Access, error) {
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
		if im, err = dst.own(have); err != nil || im.Phase == phaseReady && im.Kind != "" {
			return provider.Access{}, err
		}
	}
	from, err := src.whole(haveBase)
	if err != nil {
		return provider.Access{}, err
	}
	if state.Err != nil {
		return provider.Access{}, state.Err
	}
	if err := roomFor(pool, state, haveBase); err != nil {
		return provider.Access{}, err
	}
	steps := dst.copyOf(state, src.img, haveBase, from, im, have == nil, "snapshot")
	// It is ready only once all that differs was written.
	ready := len(steps) - 2
	return provider.Access{Path: dst.img, Open: steps[:ready], Close: steps[ready:]}, nil
}
