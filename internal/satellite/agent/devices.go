package agent

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

// Device is what the agent knows about the top device of a volume.
type Device struct {
	Resource string
	Number   int
	UUID     string
	// Path is empty if the volume has no device that applications may use.
	Path      string
	UsableKiB int64
	// Current means that the report is about the latest instruction, and therefore about the volume with this UUID.
	Current bool
	// DRBD and DRBDState are nil without that layer. DRBDState is also nil while the resource is not up.
	DRBD      *link.DRBD
	DRBDState *link.DRBDReport
}

// Devices returns the volumes of the desired state, with their latest reports.
func (a *Agent) Devices() (out []Device) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for name, it := range a.items {
		if it.forgotten {
			continue
		}
		report, known := a.outbox.reportOf(name)
		for _, v := range it.spec.Volumes {
			d := Device{Resource: name, Number: v.Number, UUID: v.UUID,
				Current: known && report.Fingerprint == it.spec.Fingerprint, DRBD: it.spec.DRBD, DRBDState: report.DRBD}
			i := slices.IndexFunc(report.Volumes, func(r link.VolumeReport) bool { return r.Number == v.Number })
			if i >= 0 && !it.spec.Delete && !it.spec.Inactive && !v.Delete && !v.Stop {
				d.Path, d.UsableKiB = report.Volumes[i].DevicePath, report.Volumes[i].UsableKiB
			}
			out = append(out, d)
		}
	}
	return out
}

// setLinks points the links of a resource to the reported devices. It runs before the report is published, so that
// the links exist when a request returns. It returns their directory, or "". The caller must hold mu.
func (a *Agent) setLinks(resource string, volumes []link.VolumeReport) string {
	if a.cfg.SetLinks == nil {
		return ""
	}
	if _, isSnapshots := link.ParseInstructionName(resource); isSnapshots {
		return ""
	}
	devices := map[int]string{}
	for _, v := range volumes {
		if v.DevicePath != "" && !v.Deleted {
			devices[v.Number] = v.DevicePath
		}
	}
	dir, err := a.cfg.SetLinks(resource, devices)
	if err != nil {
		a.cfg.Log.Warn("cannot update the links to devices", "res", resource, "err", err)
		return ""
	}
	return dir
}

// SetMountProblems replaces the problems with mounts that the reports include, given by lower-case resource name.
func (a *Agent) SetMountProblems(problems map[string]string) {
	o := a.outbox
	o.mu.Lock()
	defer o.mu.Unlock()
	if maps.Equal(o.mountProblems, problems) {
		return
	}
	o.mountProblems = problems
	for _, r := range o.resources {
		o.storeResource(r)
	}
}

// SetFilledSizes replaces link.ResourceReport.FilledKiB in the reports, given by lower-case resource name.
func (a *Agent) SetFilledSizes(filledKiB map[string]map[int]int64) {
	o := a.outbox
	o.mu.Lock()
	defer o.mu.Unlock()
	if maps.EqualFunc(o.filledKiB, filledKiB, maps.Equal) {
		return
	}
	o.filledKiB = filledKiB
	for _, r := range o.resources {
		o.storeResource(r)
	}
}

// Rescan reports a resource from a new scan. Without DRBD, no event announces that a device was opened or closed.
func (a *Agent) Rescan(resource string) {
	a.mu.Lock()
	it, ok := a.items[resource]
	a.mu.Unlock()
	if ok {
		a.requeueWithFreshScans(resource, it)
	}
}
