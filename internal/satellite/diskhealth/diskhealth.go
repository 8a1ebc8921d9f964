// Package diskhealth reads the SMART data of ATA, SCSI and NVMe disks with smartctl.
package diskhealth

import (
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
			"--nocheck=standby", disk))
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
	Model  string `json:"model_name"`
	Serial string `json:"serial_number"`
	Status struct {
		Passed *bool `json:"passed"`
	} `json:"smart_status"`
	ATA struct {
		Table []struct {
			Name string `json:"name"`
			Raw  struct {
				Value uint64 `json:"value"`
			} `json:"raw"`
		} `json:"table"`
	} `json:"ata_smart_attributes"`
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
	out, findings := v1.DiskHealth{Model: r.Model, Serial: r.Serial, State: v1.DiskHealthy}, r.findings()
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

// findings lists the signs of lost data or of wear, which do not make a disk fail its own check.
func (r *report) findings() (out []string) {
	for _, a := range r.ATA.Table {
		isUnreadable := a.Name == "Current_Pending_Sector" || a.Name == "Offline_Uncorrectable"
		if isUnreadable && a.Raw.Value > 0 {
			out = append(out, fmt.Sprintf("unreadable sectors (%s): %d", a.Name, a.Raw.Value))
		}
	}
	if r.NVMe.MediaErrors > 0 {
		out = append(out, fmt.Sprintf("media errors: %.0f", r.NVMe.MediaErrors))
	}
	if r.NVMe.PercentageUsed >= 100 {
		out = append(out, fmt.Sprintf("%d %% of its rated endurance is used", r.NVMe.PercentageUsed))
	}
	return out
}
