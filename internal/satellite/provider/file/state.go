package file

import "github.com/holdfast-storage/holdfast/internal/satellite/provider"

// image is the scan result for one volume. It is stored in provider.ObservedDevice.Private.
type image struct {
	// FileType is the file type as find prints it, such as f, d or l. It is empty if there is no image.
	FileType string
	Bytes    int64
	// SidecarProblem explains why the sidecar is invalid.
	SidecarProblem string
	Phase          phase
	SizeKiB        int64
	Loops          []attachment
}

// attachment is a loop device on a volume's image.
type attachment struct {
	Device  string
	SizeKiB int64
	// Restricted reports that the device covers only part of the image or is read-only.
	Restricted bool
	// AutoClear reports that the device was detached while in use and disappears when its last user closes
	// it.
	AutoClear bool
	// Deleted reports that the backing file has been unlinked. Any file that is now at the image path is a
	// different file.
	Deleted bool
	Open    bool
	// Err is set if the state of the loop device is unknown.
	Err error
}

func imageOf(o *provider.ObservedDevice) (image, error) {
	if o.Err != nil {
		return image{}, o.Err
	}
	im, ok := o.Private.(*image)
	if !ok {
		return image{}, invalidObservationError(o)
	}
	return *im, nil
}

// isRemnant reports whether nothing that could hold data is left of a volume: there is only its sidecar, or
// an image that was never ready.
func (im image) isRemnant() bool {
	unfinished := im.Phase == phaseAllocating || (im.Phase == phaseReserved && im.Bytes == 0)
	hasNoData := im.FileType == "" || unfinished
	return hasNoData && im.SidecarProblem == "" && len(im.Loops) == 0
}

// device returns the loop device through which the volume is used, or nil if there is none.
func (im image) device() *attachment {
	var found *attachment
	for i, a := range im.Loops {
		preferred := found == nil || (a.Open && !found.Open)
		if !a.Restricted && !a.Deleted && preferred {
			found = &im.Loops[i]
		}
	}
	return found
}

func (im image) openLoop() *attachment {
	for i, a := range im.Loops {
		if a.Open || a.AutoClear {
			return &im.Loops[i]
		}
	}
	return nil
}

func (im image) deletedLoop() *attachment {
	for i, a := range im.Loops {
		if a.Deleted {
			return &im.Loops[i]
		}
	}
	return nil
}
