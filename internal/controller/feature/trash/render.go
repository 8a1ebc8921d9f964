package trash

import (
	"maps"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Entries renders the entries of the trash, oldest first.
func Entries(w *model.World) []v1.TrashEntry {
	all := []v1.TrashEntry{}
	for _, e := range OldestFirst(w) {
		out := v1.TrashEntry{ID: e.ID, ResourceName: e.Definition.Name, ResourceGroup: e.Definition.Group,
			ResourceUUID: e.Definition.UUID, Deleted: e.Deleted.UnixMilli(), Expires: e.Expires.UnixMilli()}
		out.Claim, out.AuxProps = v1.ClaimOf(e.Definition.Props), maps.Clone(e.Definition.Props)
		maps.DeleteFunc(out.AuxProps, func(key, _ string) bool { return !strings.HasPrefix(key, "Aux/") })
		for _, vd := range e.Definition.Volumes {
			out.SizeKiB += vd.SizeKiB
		}
		for _, k := range e.Disks {
			if k.Stored {
				out.Nodes = append(out.Nodes, k.Node)
			} else {
				out.PendingNodes = append(out.PendingNodes, k.Node)
			}
			for _, kib := range k.UsedKiB {
				out.UsedKiB += kib
			}
		}
		all = append(all, out)
	}
	return all
}
