package layer

import (
	"context"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Finisher performs the remaining setup of a volume after its layer stack is up. It provides no device and
// has nothing to take down.
type Finisher interface {
	// Name identifies the finisher in logs and in the satellite's records.
	Name() string
	// Finish inspects the volume and returns the remaining steps and its findings for the report. If the
	// result has Done set, Finish need not be called again for this volume until something changes.
	Finish(ctx context.Context, h hostio.Host, f FinishInput) (FinishResult, error)
}

// FinishInput is the input of a Finisher.
type FinishInput struct {
	Resource *link.Resource
	Volume   *link.Volume
	// Top is the device that users see, and Data is the device that the storage provider supplies. They are
	// the same on a diskless replica.
	Top, Data Device
	// Ready reports that Top may be written to because its data is UpToDate.
	Ready bool
	// Preview requests the steps that will run once the devices exist, for a plan that is shown to a user.
	// Devices that are not Present must not be accessed and are assumed to be empty.
	Preview bool
}

// FinishResult is the result of a Finisher.
type FinishResult struct {
	Steps []Step
	Done  bool
	// FileSystem is the type of the file system on the device, if one was requested.
	FileSystem string
}
