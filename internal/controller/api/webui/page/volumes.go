package page

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/iostats"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// rowsPerPage is the number of table rows on one page.
const rowsPerPage = 50

// Volumes is the page that lists the volumes.
type Volumes struct {
	Filter Filter
	Groups []string
	Rows   []VolumeRow
	// Total is the number of volumes, and Found is the number that match the filter.
	Total, Found int
	Pages        Pagination
}

// Filter filters a list. It corresponds to the query of the page's URL.
type Filter struct {
	Text, Group, State, Sort string
	Page                     int
}

// ParseFilter parses the filter from a URL query.
func ParseFilter(q url.Values) Filter {
	n, _ := strconv.Atoi(q.Get("page"))
	return Filter{
		Text:  strings.TrimSpace(q.Get("q")),
		Group: q.Get("group"),
		State: q.Get("state"),
		Sort:  q.Get("sort"),
		Page:  max(1, n),
	}
}

// Query returns the URL query for the filter with the given sort order and page number.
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

// Pagination contains the links to the previous and the next page, which are empty if there is no such page.
type Pagination struct {
	Prev, Next  string
	First, Last int
}

// VolumeRow is a row of the volume list.
type VolumeRow struct {
	Name, Group, Claim string
	SizeKiB            int64
	Label              Label
	Diskful            []Chip
	// UsedKiB is the space of the largest replica, or -1 if it is unknown.
	UsedKiB    int64
	Protection ProtectedRow
	Scrub      *v1.ScrubResult
	// Diskless are the diskless replicas and tiebreakers.
	Diskless []Chip
	// Misplaced describes the replicas that violate the policy of the group. It is set only when the list is
	// filtered for them.
	Misplaced []string
}

// Chip is the compact display of a replica in a table row.
type Chip struct {
	Node  string
	Label Label
	InUse bool
}

// BuildVolumes builds the volume list. Unless another order is requested, volumes that need attention come
// first.
func BuildVolumes(f Facts, filter Filter) Volumes {
	out := Volumes{Filter: filter, Total: f.World.Definitions.Len()}
	for g := range f.World.Groups.All {
		out.Groups = append(out.Groups, g.Name)
	}
	type match struct {
		d          *model.Definition
		h          health.Health
		l          Label
		violations []string
	}
	all := make([]match, 0, out.Total)
	violationsOf := policyViolations(f)
	for d := range f.World.Definitions.All {
		if !filter.matches(f.World, d) {
			continue
		}
		h := f.health(d)
		l := volumeLabel(d, h)
		if filter.State == "alerts" && severity(l.Tone) > 1 {
			continue
		}
		if filter.State == "busy" && l.Tone != ToneInProgress {
			continue
		}
		x := match{d: d, h: h, l: l}
		if filter.State == "misplaced" {
			x.violations = violationsOf(d)
			if len(x.violations) == 0 && len(h.Replicas) >= h.Desired {
				continue
			}
		}
		all = append(all, x)
	}
	slices.SortStableFunc(all, func(a, b match) int {
		switch filter.Sort {
		case "name":
			return 0
		case "size":
			return cmp.Compare(sizeOf(b.d), sizeOf(a.d))
		}
		return cmp.Compare(severity(a.l.Tone), severity(b.l.Tone))
	})
	out.Found = len(all)
	first, last := out.Pages.paginate(filter, len(all))
	for _, x := range all[first:last] {
		row := volumeRow(f.World, x.d, x.h, x.l)
		row.Misplaced = x.violations
		out.Rows = append(out.Rows, row)
	}
	return out
}

// policyViolations returns a function that checks a volume against the policy of its own group.
func policyViolations(f Facts) func(*model.Definition) []string {
	w, checkers := f.World, map[string]placement.CheckViolations{}
	return func(d *model.Definition) []string {
		if checkers[d.Group] == nil {
			g, ok := w.Groups.Get(d.Group)
			if !ok {
				return nil
			}
			checkers[d.Group] = placement.ViolationChecker(w, g)
		}
		return checkers[d.Group](d, f.health(d).Members)
	}
}

// paginate sets the pagination for a list of n elements and returns the bounds of the current page.
func (p *Pagination) paginate(f Filter, n int) (first, last int) {
	current := min(f.Page, max(1, (n+rowsPerPage-1)/rowsPerPage))
	first, last = (current-1)*rowsPerPage, min(current*rowsPerPage, n)
	if current > 1 {
		p.Prev = f.Query(f.Sort, current-1)
	}
	if last < n {
		p.Next = f.Query(f.Sort, current+1)
	}
	p.First, p.Last = first+1, last
	return first, last
}

func (f Filter) matches(w *model.World, d *model.Definition) bool {
	if f.Group != "" && model.Key(f.Group) != model.Key(d.Group) {
		return false
	}
	if f.Text == "" || strings.Contains(model.Key(d.Name, iostats.Claim(d)), model.Key(f.Text)) {
		return true
	}
	// A node name matches the volumes on that node.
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

func volumeRow(w *model.World, d *model.Definition, h health.Health, l Label) VolumeRow {
	row := VolumeRow{Name: d.Name, Group: d.Group, SizeKiB: sizeOf(d), Label: l, UsedKiB: -1, Scrub: d.LastScrub(),
		Claim: iostats.Claim(d), Protection: protectedRow(w, d, time.Time{})}
	for r := range w.Resources.Under(d.Name) {
		if state := replicaState(w, r, h); state.Measured {
			row.UsedKiB = max(row.UsedKiB, state.AllocatedKiB)
		}
		c := Chip{Node: r.Node, InUse: replica.IsInUse(w, r)}
		if state, ok := h.Replicas.Lookup(r.Node); ok {
			c.Label = replicaLabel(w, d.Name, h, state)
			row.Diskful = append(row.Diskful, c)
			continue
		}
		c.Label = disklessLabel(r)
		row.Diskless = append(row.Diskless, c)
	}
	return row
}

func disklessLabel(r *model.Resource) Label {
	text := health.DescribeDiskless(r)
	switch {
	case r.Inactive && r.Deleting == nil:
		return Label{ToneUnknown, "none", text}
	case r.Deleting != nil, replica.IsRemovingDisk(r):
		return Label{ToneInProgress, "working", text}
	}
	return Label{ToneHealthy, "none", text}
}
