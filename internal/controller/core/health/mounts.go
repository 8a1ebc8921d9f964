package health

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func (m member) hasMountProblem() bool {
	return m.online && m.status != nil && m.status.MountProblem != ""
}

// HasMountProblem reports whether a node cannot mount the resource, or grow its file system.
func (h Health) HasMountProblem() bool { return slices.ContainsFunc(h.members, member.hasMountProblem) }

// checkMounts reports the mounts that nodes cannot keep. Applications would write to the directory beneath.
func (f *Collector) checkMounts(d *model.Definition, h Health) {
	for _, m := range h.members {
		if !m.hasMountProblem() {
			continue
		}
		f.Add("mount "+m.Node+" "+d.Name, d.Name, func() v1.Alert {
			return v1.Alert{
				Kind:       v1.AlertFailed,
				Severity:   v1.AlertWarning,
				Node:       m.Node,
				Message:    "The mount of the volume needs attention.",
				Cause:      m.status.MountProblem,
				Correction: MountCorrection(d.Name),
				Command:    "holdfast explain resource " + d.Name,
			}
		})
	}
}

// MountCorrection returns the advice for a mount problem of a resource.
func MountCorrection(resource string) string {
	return "Fix the cause. To stop the attempts, run 'holdfast volume unmount " + resource +
		"' on that node. Mounting it again grows ext4 offline."
}
