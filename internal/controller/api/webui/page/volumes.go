package page

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// pageRows is how many rows of a long table a page has.
const pageRows = 50

// Volumes is the list of volumes.
type Volumes struct {
	Filter Filter
	Groups []string
	Rows   []VolumeRow
	// Total is the number of volumes, Found that of those that pass the filter.
	Total, Found int
	Pages        Pages
}

// Filter narrows a list; it is the query of the page's address.
type Filter struct {
	Text, Group, State, Sort string
	Page                     int
}

// ReadFilter reads a filter from an address.
func ReadFilter(q url.Values) Filter {
	n, _ := strconv.Atoi(q.Get("page"))
	return Filter{Text: strings.TrimSpace(q.Get("q")), Group: q.Get("group"), State: q.Get("state"), Sort: q.Get("sort"), Page: max(1, n)}
}

// Query is the filter as part of an address, with another page or order.
func (f Filter) Query(sort string, page int) string {
	q := url.Values{}
	for k, v := range map[string]string{"q": f.Text, "group": f.Group, "state": f.State, "sort": sort} {
		if v != "" {
			q.Set(k, v)
		}
	}
	if page > 1 {
		q.Set("page", strconv.Itoa(page))
	}
	return "?" + q.Encode()
}

// Pages leads to the neighbours of a page; empty addresses are none.
type Pages struct {
	Before, After string
	First, Last   int
}

// VolumeRow is one volume of the list.
type VolumeRow struct {
	Name, Group string
	SizeKiB     int64
	Label       Label
	Copies      []Chip
	// Diskless are the nodes that use or watch the volume without a copy of their own.
	Diskless []Chip
	// Astray says which copies the group would place elsewhere, where that was asked for.
	Astray []string
}

// Chip is a replica as a word in a row.
type Chip struct {
	Node  string
	Label Label
	InUse bool
}

// ShowVolumes makes the list; what needs somebody comes first unless another order is
// asked for.
func ShowVolumes(f Facts, filter Filter) Volumes {
	out := Volumes{Filter: filter, Total: f.World.Definitions.Len()}
	for g := range f.World.Groups.All {
		out.Groups = append(out.Groups, g.Name)
	}
	type found struct {
		d      *model.Definition
		h      alerts.Health
		l      Label
		astray []string
	}
	all := make([]found, 0, out.Total)
	astray := astrayByGroup(f.World)
	for d := range f.World.Definitions.All {
		if !filter.passes(f.World, d) {
			continue
		}
		h := f.health(d)
		l := volumeLabel(d, h)
		if filter.State == "alerts" && severity(l.Tone) > 1 || filter.State == "busy" && l.Tone != ToneWorking {
			continue
		}
		x := found{d: d, h: h, l: l}
		if filter.State == "astray" {
			if x.astray = astray(d); len(x.astray) == 0 && len(h.Replicas) >= h.Desired {
				continue
			}
		}
		all = append(all, x)
	}
	slices.SortStableFunc(all, func(a, b found) int {
		switch filter.Sort {
		case "name":
			return 0
		case "size":
			return cmp.Compare(sizeOf(b.d), sizeOf(a.d))
		}
		return cmp.Compare(severity(a.l.Tone), severity(b.l.Tone))
	})
	out.Found = len(all)
	first, last := out.Pages.cut(filter, len(all))
	for _, x := range all[first:last] {
		row := volumeRow(f.World, x.d, x.h, x.l)
		row.Astray = x.astray
		out.Rows = append(out.Rows, row)
	}
	return out
}

// astrayByGroup judges volumes by what their own groups ask for.
func astrayByGroup(w *model.World) func(*model.Definition) []string {
	judges := map[string]func(*model.Definition) []string{}
	return func(d *model.Definition) []string {
		key := model.Key(d.Group)
		if judges[key] == nil {
			g, ok := w.Groups.Get(d.Group)
			if !ok {
				return nil
			}
			judges[key] = placement.ViolationChecker(w, g)
		}
		return judges[key](d)
	}
}

// cut gives the part of a list that a page shows.
func (p *Pages) cut(f Filter, n int) (first, last int) {
	at := min(f.Page, max(1, (n+pageRows-1)/pageRows))
	first, last = (at-1)*pageRows, min(at*pageRows, n)
	if at > 1 {
		p.Before = f.Query(f.Sort, at-1)
	}
	if last < n {
		p.After = f.Query(f.Sort, at+1)
	}
	p.First, p.Last = first+1, last
	return first, last
}

func (f Filter) passes(w *model.World, d *model.Definition) bool {
	if f.Group != "" && model.Key(f.Group) != model.Key(d.Group) {
		return false
	}
	if f.Text == "" || strings.Contains(model.Key(d.Name), model.Key(f.Text)) {
		return true
	}
	// A node's name finds what is there.
	_, ok := w.Resources.Get(d.Name, f.Text)
	return ok
}

func sizeOf(d *model.Definition) int64 {
	var sum int64
	for i := range d.Volumes {
		sum += d.Volumes[i].SizeKiB
	}
	return sum
}

func volumeRow(w *model.World, d *model.Definition, h alerts.Health, l Label) VolumeRow {
	row := VolumeRow{Name: d.Name, Group: d.Group, SizeKiB: sizeOf(d), Label: l}
	for r := range w.Resources.Under(d.Name) {
		c := Chip{Node: r.Node, InUse: replica.IsInUse(w, r)}
		if state, ok := h.Replicas[r.Node]; ok {
			c.Label = copyLabel(state)
			row.Copies = append(row.Copies, c)
			continue
		}
		c.Label = disklessLabel(r)
		row.Diskless = append(row.Diskless, c)
	}
	return row
}

func disklessLabel(r *model.Resource) Label {
	switch {
	case r.Deleting != nil:
		return Label{ToneWorking, "working", "being removed"}
	case r.Inactive:
		return Label{ToneUnknown, "none", "inactive"}
	case replica.IsRemovingDisk(r):
		return Label{ToneWorking, "working", "disk being removed"}
	case r.Diskless == model.Tiebreaker:
		return Label{ToneQuiet, "none", "tiebreaker"}
	}
	return Label{ToneQuiet, "none", "without disk"}
}
