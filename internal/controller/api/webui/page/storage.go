package page

import (
	"cmp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/recovery"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Storage is the page of all storage pools.
type Storage struct {
	Filter Filter
	Pools  []PoolRow
	Total  int
	Found  int
	Pages  Pagination
	// Orphans lists the first orphans of the pools on the page, and OrphanCount is their total number.
	Orphans     []v1.Orphan
	OrphanCount int
	// Trash lists the latest entries of the trash, and TrashCount is their total number.
	Trash      []TrashRow
	TrashCount int
}

// maxListedOrphans is the number of orphans on a page.
const maxListedOrphans = 100

// BuildStorage builds the storage pool list. Pools that need attention come first.
func BuildStorage(f Facts, filter Filter) Storage {
	out := Storage{Filter: filter, Trash: trashRows(f.World), TrashCount: len(trash.OldestFirst(f.World))}
	var all []PoolRow
	for p := range f.World.Pools.All {
		if p.Diskless() {
			continue
		}
		out.Total++
		if filter.Text == "" || strings.Contains(model.Key(p.Name, p.Node), model.Key(filter.Text)) {
			all = append(all, poolRow(f.World, p))
		}
	}
	slices.SortStableFunc(all, func(a, b PoolRow) int {
		return cmp.Or(cmp.Compare(severity(a.Tone), severity(b.Tone)), cmp.Compare(b.Percent, a.Percent),
			strings.Compare(a.Name, b.Name))
	})
	out.Found = len(all)
	first, last := out.Pages.paginate(filter, len(all))
	out.Pools = all[first:last]
	for _, p := range out.Pools {
		out.Orphans = append(out.Orphans, recovery.Orphans(f.World, p.Node, p.Name)...)
	}
	out.OrphanCount = len(out.Orphans)
	out.Orphans = out.Orphans[:min(out.OrphanCount, maxListedOrphans)]
	return out
}

// Disks is the page of unused devices.
type Disks struct {
	// Node restricts the page to one node. It is empty for all nodes.
	Node string
	Rows []Disk
	// Errors explains why the nodes could not be queried.
	Errors []v1.ApiCallRc
}

// Disk is an unused device of a node.
type Disk struct {
	Node, Device, Model string
	SizeKiB             int64
	Rotational          bool
}

// BuildDisks builds the list of unused devices from the reports of the nodes.
func BuildDisks(found []v1.PhysicalStorage, onlyNode string) Disks {
	out := Disks{Node: onlyNode}
	for _, kind := range found {
		for node, devices := range kind.Nodes {
			if onlyNode != "" && model.Key(onlyNode) != model.Key(node) {
				continue
			}
			for _, d := range devices {
				out.Rows = append(out.Rows, Disk{
					Node:       node,
					Device:     d.Device,
					Model:      d.Model,
					SizeKiB:    kind.Size / 1024,
					Rotational: kind.Rotational,
				})
			}
		}
	}
	slices.SortFunc(out.Rows, func(a, b Disk) int { return strings.Compare(a.Node+a.Device, b.Node+b.Device) })
	return out
}
