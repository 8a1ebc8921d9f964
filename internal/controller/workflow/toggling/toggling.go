// Package toggling is the flow by which a replica gets a disk, or loses its disk.
//
//	diskless: add requested -> adding   -> diskful
//	diskful:  remove requested -> removing -> diskless
//
// A disk is made only after its peers expect it, and removed only while another copy is up to
// date, one replica at a time.
package toggling

import (
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
)

// Flow is the flow, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "add and remove disks", Advance: advance, Online: true, Waits: waits, Foresee: foresee}
}
