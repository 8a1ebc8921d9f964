package lifecycle

import "github.com/holdfast-storage/holdfast/internal/controller/operation"

// Toggling returns the workflow that adds a disk to a replica or removes its disk. Adding a disk goes
// through the phases "add requested" and "adding", and removing a disk through "remove requested" and
// "removing".
//
// A disk is created only after its peers expect it. Disks are removed one at a time, and only while another
// replica is UpToDate.
func Toggling() operation.Workflow {
	return operation.Workflow{
		Name:            "add and remove disks",
		Advance:         advanceToggles,
		DependsOnOnline: true,
		Waits:           toggleWaits,
		Simulate:        simulateToggles,
	}
}
