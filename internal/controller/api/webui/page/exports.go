package page

import (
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

// Protocol returns the display name of the export's protocol.
func (r ExportRow) Protocol() string {
	return map[string]string{
		string(model.TargetISCSI): "iSCSI",
		string(model.TargetNFS):   "NFS",
		string(model.TargetNVMe):  "NVMe/TCP",
	}[r.Kind]
}
