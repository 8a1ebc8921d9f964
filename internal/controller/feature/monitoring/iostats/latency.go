package iostats

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

const (
	// minLatencyMS is the latency from which a source is named. The kernel times DRBD and LVM requests in ticks of up
	// to 4 ms, so lower values are too coarse to compare.
	minLatencyMS = 5
	// diskShare is the part of the latency from which a disk counts as its source. A write can wait for up to three
	// requests to a disk: the activity log, a flush and the data.
	diskShare = 1.0 / 3
)

// latencySource compares the slowest volume that an application uses with the disks of that volume.
func latencySource(volumes []v1.VolumeIO, isReplicated bool) *v1.LatencySource {
	if len(volumes) == 0 {
		return nil
	}
	user := slices.MinFunc(volumes, func(a, b v1.VolumeIO) int {
		return cmp.Compare(durationOf(b.Application, "all"), durationOf(a.Application, "all"))
	})
	direction := "writes"
	total := durationOf(user.Application, "all")
	if total < minLatencyMS {
		return nil
	}
	if total > durationOf(user.Application, direction) {
		direction = "reads"
	}
	var slowest v1.VolumeIO
	var unmeasured string
	isRemote := user.StoragePool == ""
	reachesPeers := isRemote || (isReplicated && direction == "writes")
	for _, v := range volumes {
		isInvolved := reachesPeers || v.Node == user.Node
		if !isInvolved || v.Volume != user.Volume || v.StoragePool == "" {
			continue
		}
		if isRemote = isRemote || v.Node != user.Node; v.Disk == nil {
			unmeasured = v.Node
		} else if durationOf(v.Disk, direction) >= durationOf(slowest.Disk, direction) {
			slowest = v
		}
	}
	disk, kind := durationOf(slowest.Disk, direction), v1.LatencyLayers
	start := fmt.Sprintf("On %s, %s %s; ", user.Node, direction, describeDuration(total))
	switch {
	case disk >= diskShare*total:
		return &v1.LatencySource{Kind: v1.LatencyDisk, Node: slowest.Node, Evidence: fmt.Sprintf(
			"%sat the slowest disk, in pool %s on %s, they %s.", start, slowest.StoragePool, slowest.Node,
			describeDuration(disk))}
	case unmeasured != "":
		return &v1.LatencySource{Kind: v1.LatencyUnknown, Evidence: start + unmeasured + " reports nothing."}
	case user.Application.Stalled:
		return &v1.LatencySource{Kind: v1.LatencyUnknown, Evidence: start + "no disk is. Check the alerts."}
	case isRemote:
		kind = v1.LatencyNetwork
	}
	return &v1.LatencySource{Kind: kind, Evidence: fmt.Sprintf("%sno disk takes more than %.1f ms.", start, disk)}
}

// durationOf returns the latency of "reads", of "writes", or else the greater, in milliseconds.
func durationOf(r *v1.IORates, direction string) float64 {
	switch {
	case r == nil:
		return 0
	case r.Stalled:
		return math.Inf(1)
	case direction == "reads":
		return r.ReadLatencyMS
	case direction == "writes":
		return r.WriteLatencyMS
	}
	return max(r.ReadLatencyMS, r.WriteLatencyMS)
}

func describeDuration(ms float64) string {
	if math.IsInf(ms, 1) {
		return "are stalled"
	}
	return fmt.Sprintf("take %.1f ms", ms)
}
