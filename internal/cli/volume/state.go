package volume

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// DiskStateText returns the text and color for a volume's disk state, ignoring connections and errors.
func DiskStateText(r v1.ResourceWithVolumes, v v1.Volume) (string, table.Color) {
	prefix := ""
	if cli.HasFlag(v.Flags, "RESIZE") {
		prefix = "Resizing, "
	}
	if v.State != nil && v.State.DiskState == v1.DiskStateRestoring {
		return prefix + v1.DiskStateRestoring, table.Yellow
	}
	withoutDRBD := len(v.LayerDataList) > 0 && v.LayerDataList[0].Type != v1.LayerTypeDrbd
	hasState := r.State != nil || v.State != nil
	if withoutDRBD && hasState {
		return prefix + "Created", table.Green
	}
	disk := ""
	if v.State != nil {
		disk = v.State.DiskState
	}
	switch disk {
	case "", "DUnknown":
		return prefix + "Unknown", table.Yellow
	case "Diskless":
		switch {
		case !isDiskless(r.Flags):
			return prefix + disk, table.Red
		case cli.HasFlag(r.Flags, "TIE_BREAKER"):
			return "TieBreaker", table.Green
		default:
			return prefix + disk, table.Green
		}
	case "UpToDate", "Created", "Attached":
		return prefix + disk, table.Green
	case "Inconsistent", "Failed", "To: Creating", "To: Attachable", "To: Attaching":
		return prefix + disk, table.Red
	default:
		return prefix + disk, table.Yellow
	}
}

// BlockedReason explains why I/O on a replica is blocked although its data may be valid. It returns "" if I/O
// is not blocked.
func BlockedReason(r v1.ResourceWithVolumes) string {
	if r.State == nil {
		return ""
	}
	descriptions := map[string]string{
		"quorum":  "no quorum",
		"no-data": "no UpToDate replica reachable",
		"fencing": "a peer is being fenced",
		// DRBD reports "user" both when Holdfast suspends I/O and when an administrator runs "drbdadm
		// suspend-io".
		"user": "resize, snapshot or suspend-io",
	}
	var reasons []string
	for _, s := range r.State.Suspended {
		if w, known := descriptions[s]; known {
			s = w
		}
		reasons = append(reasons, s)
	}
	switch {
	case len(reasons) > 0:
		return "I/O suspended (" + strings.Join(reasons, ", ") + ")"
	case r.State.NoQuorum:
		return "no quorum"
	}
	return ""
}

func isDiskless(flags []string) bool {
	disklessFlags := []string{"DISKLESS", "DRBD_DISKLESS", "NVME_INITIATOR", "EBS_INITIATOR"}
	return slices.ContainsFunc(flags, func(f string) bool { return slices.Contains(disklessFlags, f) })
}

// FailedConnections groups the peers of a replica's broken DRBD connections by connection state.
func FailedConnections(r v1.ResourceWithVolumes) map[string][]string {
	failed := map[string][]string{}
	walkLayers(r.LayerObject, func(l *v1.ResourceLayer) {
		if l.DRBD == nil {
			return
		}
		for peer, conn := range l.DRBD.Connections {
			if !conn.Connected {
				failed[conn.Message] = append(failed[conn.Message], peer)
			}
		}
	})
	for _, peers := range failed {
		slices.SortFunc(peers, table.CompareNatural)
	}
	return failed
}

// CountEncrypted returns how many of a replica's DRBD connections use TLS.
func CountEncrypted(r v1.ResourceWithVolumes) (encrypted, all int) {
	walkLayers(r.LayerObject, func(l *v1.ResourceLayer) {
		if l.DRBD == nil {
			return
		}
		for _, conn := range l.DRBD.Connections {
			if all++; conn.TLS {
				encrypted++
			}
		}
	})
	return encrypted, all
}

func walkLayers(l *v1.ResourceLayer, visit func(*v1.ResourceLayer)) {
	if l == nil {
		return
	}
	visit(l)
	for i := range l.Children {
		walkLayers(&l.Children[i], visit)
	}
}

// Layers returns the layer stack of a resource without duplicates.
func Layers(r v1.ResourceWithVolumes) []string {
	var out []string
	walkLayers(r.LayerObject, func(l *v1.ResourceLayer) {
		if l.Type != "" && !cli.HasFlag(out, string(l.Type)) {
			out = append(out, string(l.Type))
		}
	})
	return out
}

// Minor returns the DRBD minor number of a volume, or "" if it has no DRBD layer.
func Minor(v v1.Volume) string {
	for _, l := range v.LayerDataList {
		if l.Type != v1.LayerTypeDrbd {
			continue
		}
		data, ok := l.Data.(map[string]any)
		if !ok {
			continue
		}
		def, ok := data["drbd_volume_definition"].(map[string]any)
		if !ok {
			continue
		}
		if n, ok := def["minor_number"].(float64); ok {
			return fmt.Sprintf("%.0f", n)
		}
	}
	return ""
}

// replicationCell returns the Repl cell.
func replicationCell(v v1.Volume) table.Cell {
	if v.State == nil || len(v.State.ReplicationStates) == 0 {
		return table.Cell{}
	}
	established := true
	var lines []string
	for _, peer := range slices.SortedFunc(maps.Keys(v.State.ReplicationStates), table.CompareNatural) {
		st := v.State.ReplicationStates[peer]
		if st == nil {
			continue
		}
		established = established && st.ReplicationState == "Established"
		line := peer + ": " + st.ReplicationState
		// Only the sync target knows the progress.
		if st.DonePercentage != nil && st.ReplicationState != "SyncSource" {
			line += fmt.Sprintf("(%.2f%%)", *st.DonePercentage)
		}
		lines = append(lines, line)
	}
	if established {
		return table.Colored(fmt.Sprintf("Established(%d)", len(lines)), table.Lime)
	}
	return table.Colored(strings.Join(lines, "\n"), table.Yellow)
}

// SkipDiskSuffix returns the state suffix for a replica that runs without its disk after an I/O error, or "".
// The suffix abbreviates the kinds of objects on which DrbdOptions/SkipDiskSuffix is set.
func SkipDiskSuffix(r v1.ResourceWithVolumes) string {
	p := r.EffectiveProps["DrbdOptions/SkipDisk"]
	if p == nil || p.Value != "True" {
		return ""
	}
	short := map[string]string{
		"SATELLITE":           "C",
		"NODE":                "N",
		"RESOURCE_DEFINITION": "RD",
		"RESOURCE":            "R",
		"STORAGEPOOL":         "SP",
	}
	name := func(t string) string {
		if s, ok := short[t]; ok {
			return s
		}
		return t
	}
	sources := []string{name(p.Type)}
	for _, o := range p.Other {
		sources = append(sources, name(o.Type))
	}
	return ", SkipDisk (" + strings.Join(sources, ", ") + ")"
}

// ShowSkipDiskHint prints an explanation of the suffix that SkipDiskSuffix returns.
func ShowSkipDiskHint(c *cli.Call) {
	c.Printf("%s:\n", c.Paint("SkipDisk", table.Yellow))
	c.Printf("  At least one resource runs without its disk after an I/O error ('DrbdOptions/SkipDisk' is set).\n"+
		"  After repairing the device, remove the property with\n"+
		"  '%s resource set-property $node $rsc DrbdOptions/SkipDisk'; the volume is then attached again.\n", c.Prog())
}
