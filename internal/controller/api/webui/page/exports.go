package page

import (
	"cmp"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Exports is the page of the volumes that are exported to clients outside the cluster.
type Exports struct{ Rows []ExportRow }

// ExportRow is a gateway target.
type ExportRow struct {
	Name, Kind, Volume, Node string
	Addresses                string
	Label                    Label
	Stopped                  bool
	// Access describes the hosts that may connect. IsOpen means that any host may.
	Access string
	IsOpen bool
}

// BuildExports builds the exports page.
func BuildExports(f Facts) Exports {
	var out Exports
	for t := range f.World.Targets.All {
		row := ExportRow{
			Name:      t.ID,
			Kind:      string(t.Kind),
			Volume:    t.Definition,
			Node:      gateway.ActiveNode(f.World, t),
			Addresses: JoinWithAnd(t.Addresses),
			Stopped:   t.Stopped,
			Label:     Label{ToneHealthy, "good", "served"},
		}
		row.Access, row.IsOpen = describeAccess(t), gateway.Render(f.World, t).IsOpen()
		switch {
		case t.Stopped:
			row.Label = Label{ToneHealthy, "none", "stopped"}
		case row.Node == "":
			row.Label = Label{ToneBad, "bad", "not served"}
		}
		out.Rows = append(out.Rows, row)
	}
	return out
}

func describeAccess(t *model.Target) string {
	clients := cmp.Or(JoinWithAnd(t.Allowed), "every host")
	if len(t.Networks) > 0 {
		return clients + " in " + JoinWithAnd(t.Networks)
	}
	if t.Username != "" {
		return clients + ", with CHAP"
	}
	return clients
}

// Protocol returns the display name of the export's protocol.
func (r ExportRow) Protocol() string { return protocolName(model.TargetKind(r.Kind)) }

func protocolName(kind model.TargetKind) string {
	return map[model.TargetKind]string{
		model.TargetISCSI: "iSCSI",
		model.TargetNFS:   "NFS",
		model.TargetNVMe:  "NVMe/TCP",
	}[kind]
}
