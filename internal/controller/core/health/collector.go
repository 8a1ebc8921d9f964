package health

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// maxListedResources is the maximum number of resources that an alert lists.
const maxListedResources = 20

// Collector collects alerts. Alerts with the same cause have the same key.
type Collector struct {
	World    *model.World
	Assessor *risk.Assessor
	// Status holds the counts. Collect adds the alerts at the end.
	Status v1.ClusterStatus
	// OfflineReplicas counts, by node key, the resources that are missing their replica on that node.
	OfflineReplicas map[string]int
	// Resources holds the health of each resource that is not being deleted.
	Resources map[*model.Definition]Health

	ByKey     map[string]*v1.Alert
	explained *model.Definition
}

// Checks raise the alerts of a feature. Either function may be nil.
type Checks struct {
	// Resource is called for each resource that is not being deleted.
	Resource func(*Collector, *model.Definition, Health)
	// Cluster is called once, after all resources.
	Cluster func(*Collector)
}

// Collect evaluates all resources and runs the checks.
func Collect(w *model.World, checks []Checks) *Collector {
	f := &Collector{
		World:           w,
		Assessor:        risk.NewAssessor(w),
		ByKey:           map[string]*v1.Alert{},
		OfflineReplicas: map[string]int{},
		Resources:       make(map[*model.Definition]Health, w.Definitions.Len()),
	}
	f.checkResources(checks)
	for _, check := range checks {
		if check.Cluster != nil {
			check.Cluster(f)
		}
	}
	f.Status.Alerts = make([]v1.Alert, 0, len(f.ByKey))
	for _, n := range f.ByKey {
		n.Runbook = v1.RunbookURL(n.Kind)
		f.Status.Alerts = append(f.Status.Alerts, *n)
	}
	slices.SortFunc(f.Status.Alerts, compareAlerts)
	return f
}

func (f *Collector) checkResources(checks []Checks) {
	all := allMembers(f.World)
	for d := range f.World.Definitions.All {
		if d.Deleting != nil {
			f.checkSatelliteFailures(d)
			continue
		}
		members, ok := all[d.Name]
		if !ok {
			members = membersOf(f.World, d.Name)
		}
		h := evaluateHealth(f.World, d, members)
		for _, check := range checks {
			if check.Resource != nil {
				check.Resource(f, d, h)
			}
		}
		f.checkResource(d, h)
		f.checkTolerance(d, h)
	}
}

// MarkExplained replaces the general alert about the missing replicas of a resource with the one that Checks.Resource
// has just added.
func (f *Collector) MarkExplained(d *model.Definition) { f.explained = d }

// Add adds a resource to the alert with the given key. It calls newAlert to create the alert if it does not
// exist yet.
func (f *Collector) Add(key, resource string, newAlert func() v1.Alert) {
	n, ok := f.ByKey[key]
	if !ok {
		created := newAlert()
		n = &created
		f.ByKey[key] = n
	}
	if resource == "" {
		return
	}
	n.Count++
	if len(n.Resources) < maxListedResources {
		n.Resources = append(n.Resources, resource)
	}
	n.Resource = resource
	if n.Count > 1 {
		n.Resource = ""
	}
}

// compareAlerts orders alerts by severity, then by kind, then by age.
func compareAlerts(a, b v1.Alert) int {
	return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(kindRank(a.Kind), kindRank(b.Kind)),
		cmp.Compare(a.Since, b.Since), cmp.Compare(a.Message, b.Message))
}

func kindRank(kind string) int { return slices.Index(v1.AlertKinds(), kind) }
