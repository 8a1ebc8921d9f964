package layer

import "github.com/holdfast-storage/holdfast/api/link/v1"

// PlanEach plans the volumes in in.Volumes one at a time. It calls up for each volume, or down if the volumes
// are being taken down. The callbacks add their steps to out. An error for one volume does not block the
// others: PlanEach returns the first error only if there are no steps to run. isInUse reports whether the
// layer's device for a volume is in use.
func PlanEach(in Input, out *Output, up, down func(*link.Volume) error, isInUse func(*link.Volume) bool) error {
	plan := up
	if in.Down {
		plan = down
	}
	inUse := false
	var firstErr error
	for i := range in.Volumes {
		v := &in.Volumes[i]
		if err := plan(v); err != nil && firstErr == nil {
			firstErr = err
		}
		inUse = inUse || isInUse(v)
	}
	out.InUse = &inUse
	if len(out.Steps) > 0 {
		return nil
	}
	return firstErr
}
