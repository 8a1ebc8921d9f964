package provider

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// NoteUnmarked is the note of a device that bears no mark of Holdfast's and is of the kind
// that its pool makes: with the grant Volume.TakeOver it can be given one. The value is the
// provider's own.
const NoteUnmarked = "unmarked"

// Takes tells whether a device that LINSTOR has made is to get the mark of the wanted volume.
// One that is too small is a fault: it could not hold what the controller says is there.
func (v Volume) Takes(have *Observed) (bool, error) {
	if !v.TakeOver || have == nil || have.UUID != "" || have.Doubtful {
		return false, nil
	}
	if _, can := have.Notes[NoteUnmarked]; !can {
		return false, nil
	}
	if have.SizeKiB >= v.SizeKiB {
		return true, nil
	}
	return false, apierror.New(v1.FailInvalidVolumeSize, "The device %s is too small to be taken over from LINSTOR.", have.Name).
		Because("it has %d KiB, the volume needs %d KiB", have.SizeKiB, v.SizeKiB).
		Fix("Nothing was changed. Look whether it is the device that LINSTOR has made, and whether a change of its size was cut off there.")
}
