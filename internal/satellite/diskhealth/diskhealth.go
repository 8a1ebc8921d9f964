// Package diskhealth reads the SMART data of ATA, SCSI and NVMe disks with smartctl.
package diskhealth

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// IsAvailable reports whether smartctl is installed.
func IsAvailable(ctx context.Context, h hostio.Host) bool {
	_, err := hostio.RunChecked(ctx, h, hostio.Command("smartctl", "--version"))
	return err == nil
}

// Check returns the health of the disks below block devices, such as partitions or RAID arrays.
func Check(ctx context.Context, h hostio.Host, devices []string) (out []v1.DiskHealth) {
	var disks []string
	for _, device := range devices {
		disks = append(disks, disksBelow(ctx, h, device)...)
	}
	slices.Sort(disks)
	for _, disk := range slices.Compact(disks) {
		// The exit code is a bit mask of findings, which the output also contains.
		r, err := h.Run(ctx, hostio.Command("smartctl", "--json", "--info", "--health", "--attributes",
			"--log=error", "--nocheck=standby", disk))
		health := evaluate(r.Stdout)
		if err != nil {
			health.State, health.Reason = v1.DiskUnknown, err.Error()
		}
		health.Device = disk
		out = append(out, health)
	}
	return out
}

// disksBelow returns the device itself if its disks cannot be determined.
func disksBelow(ctx context.Context, h hostio.Host, device string) (out []string) {
	r, err := h.Run(ctx, hostio.Command("lsblk", "--inverse", "--raw", "--paths", "--output", "TYPE,NAME", device))
	for line := range strings.Lines(string(r.Stdout)) {
		if disk, ok := strings.CutPrefix(strings.TrimSpace(line), "disk "); ok {
			out = append(out, disk)
		}
	}
	if err != nil || len(out) == 0 {
		return []string{device}
	}
	return out
}

// report is the part of smartctl's output that is evaluated.
type report struct {
	Smartctl struct {
		Messages []struct {
			Text string `json:"string"`
		} `json:"messages"`
	} `json:"smartctl"`
	Model     string `json:"model_name"`
	SCSIModel string `json:"scsi_model_name"`
	Serial    string `json:"serial_number"`
	Status    struct {
		Passed *bool `json:"passed"`
	} `json:"smart_status"`
	ATA struct {
		Table []struct {
			ID   int    `json:"id"`
			Name string `json:"name"`
			Raw  struct {
				Value uint64 `json:"value"`
			} `json:"raw"`
		} `json:"table"`
	} `json:"ata_smart_attributes"`
	GrownDefects uint64 `json:"scsi_grown_defect_list"`
	// SCSIErrors has the keys read, write and verify.
	SCSIErrors map[string]struct {
		Uncorrected uint64 `json:"total_uncorrected_errors"`
	} `json:"scsi_error_counter_log"`
	NVMe struct {
		PercentageUsed int     `json:"percentage_used"`
		MediaErrors    float64 `json:"media_errors"` // a 128-bit counter
	} `json:"nvme_smart_health_information_log"`
}

func evaluate(output []byte) v1.DiskHealth {
	var r report
	if err := json.Unmarshal(output, &r); err != nil {
		return v1.DiskHealth{State: v1.DiskUnknown, Reason: "cannot parse the output of smartctl; 7.0 is required"}
	}
	out := v1.DiskHealth{Model: cmp.Or(r.Model, r.SCSIModel), Serial: r.Serial, State: v1.DiskHealthy}
	findings := r.findings()
	out.Defects = r.defects()
	switch passed := r.Status.Passed; {
	case passed != nil && !*passed:
		out.State, findings = v1.DiskFailing, slices.Insert(findings, 0, "its SMART health check has failed")
	case len(findings) > 0:
		out.State = v1.DiskWarning
	case passed == nil:
		out.State, findings = v1.DiskUnknown, []string{"no SMART status"}
		for _, m := range r.Smartctl.Messages {
			findings = append(findings, m.Text)
		}
	}
	out.Reason = strings.Join(findings, "; ")
	return out
}

// IDs of ATA attributes. Their names differ between vendors.
const (
	ataReallocated   = 5
	ataUncorrectable = 187
	ataPending       = 197
	ataOffline       = 198
)

// defects sums the counters that grow as a medium fails. A few remapped sectors are normal as long as they stay few.
func (r *report) defects() (sum uint64) {
	for _, a := range r.ATA.Table {
		if slices.Contains([]int{ataReallocated, ataUncorrectable, ataPending, ataOffline}, a.ID) {
			sum += uint64(uint16(a.Raw.Value)) // some vendors keep other counters in the upper bytes
		}
	}
	return sum + r.GrownDefects + r.uncorrectedSCSIErrors() + uint64(r.NVMe.MediaErrors)
}

func (r *report) uncorrectedSCSIErrors() (sum uint64) {
	for _, counter := range r.SCSIErrors {
		sum += counter.Uncorrected
	}
	return sum
}

// findings lists the signs of lost data or of wear, which do not make a disk fail its own check.
func (r *report) findings() (out []string) {
	for _, a := range r.ATA.Table {
		isUnreadable := a.ID == ataPending || a.ID == ataOffline
		if isUnreadable && a.Raw.Value > 0 {
			out = append(out, fmt.Sprintf("unreadable sectors (%s): %d", a.Name, a.Raw.Value))
		}
	}
	if count := r.uncorrectedSCSIErrors(); count > 0 {
		out = append(out, fmt.Sprintf("uncorrected errors: %d", count))
	}
	if r.NVMe.MediaErrors > 0 {
		out = append(out, fmt.Sprintf("media errors: %.0f", r.NVMe.MediaErrors))
	}
	if r.NVMe.PercentageUsed >= 100 {
		out = append(out, fmt.Sprintf("%d %% of its rated endurance is used", r.NVMe.PercentageUsed))
	}
	return out
}

// failingGrowth is the number of new defects from which a disk counts as failing.
const failingGrowth = 10

// History holds the fewest defects that each disk has had, by serial number or else by device. It is stored as JSON.
type History map[string]uint64

// Rate raises the state of the disks whose defects have grown since they were first seen.
func (h History) Rate(disks []v1.DiskHealth) {
	for i := range disks {
		k := &disks[i]
		if k.State == v1.DiskUnknown {
			continue
		}
		key := cmp.Or(k.Serial, k.Device) // device names change with a reboot
		first, isKnown := h[key]
		if !isKnown || k.Defects <= first {
			h[key] = k.Defects
			continue
		}
		k.Reason = strings.TrimPrefix(fmt.Sprintf("%s; new defects: %d", k.Reason, k.Defects-first), "; ")
		if k.Defects-first >= failingGrowth {
			k.State = v1.DiskFailing
		} else if k.State == v1.DiskHealthy {
			k.State = v1.DiskWarning
		}
	}
}
