package page

import (
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/gateway"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Exports is the page of what clients outside of the cluster use.
type Exports struct{ Rows []ExportRow }

// ExportRow is a target of the gateway.
type ExportRow struct {
	Name, Kind, Volume, Node string
	Addresses                string
	Label                    Label
	Stopped                  bool
}

// ShowExports lists the gateway's targets.
func ShowExports(f Facts) Exports {
	var out Exports
	for t := range f.World.Targets.All {
		row := ExportRow{Name: t.ID, Kind: string(t.Kind), Volume: t.Definition, Node: gateway.Active(f.World, t), Addresses: And(t.Addresses), Stopped: t.Stopped,
			Label: Label{ToneQuiet, "good", "served"}}
		switch {
		case t.Stopped:
			row.Label = Label{ToneQuiet, "none", "stopped"}
		case row.Node == "":
			row.Label = Label{ToneBad, "bad", "not served"}
		}
		out.Rows = append(out.Rows, row)
	}
	return out
}

// Protocol is the kind of an export as people write it.
func (r ExportRow) Protocol() string {
	return map[string]string{string(model.TargetISCSI): "iSCSI", string(model.TargetNFS): "NFS", string(model.TargetNVMe): "NVMe/TCP"}[r.Kind]
}
