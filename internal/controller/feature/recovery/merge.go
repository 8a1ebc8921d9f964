package recovery

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Answer is a node's inventory, or the error that prevented the node from returning it.
type Answer struct {
	Node      string
	Inventory link.Inventory
	Err       error
}

// witness is a node whose records have not been recovered yet.
type witness struct {
	name, cluster string
	node          nodeRecord
	resources     map[string]*resourceRecord
	revisions     map[string]uint64
	drbd          map[string]*link.DRBD
	// deviceNames is Inventory.DeviceNames.
	deviceNames map[string]string
	// trash holds the undecoded records of the trash, by key.
	trash map[string][]byte
}

// merge is the state of one recovery.
type merge struct {
	tx        *model.Tx
	req       v1.RecoveryRequest
	witnesses []*witness
	// before is the database as it was before the recovery.
	before *model.World
	// answered lists the nodes that have returned an inventory, with or without records.
	answered []string
	// replaced holds the keys of the resources whose state in the database has been discarded.
	replaced map[string]bool
	// isFirst is set for the first recovery into an empty cluster. No other recovery replaces existing settings.
	isFirst bool
	// tags holds the ownership tags of the nodes that have scanned all their pools, by node key.
	tags map[string]map[string]bool
	// reported holds the problems of nodes that have been reported, so that they are not repeated for each resource.
	reported map[string]bool
	findings []v1.ApiCallRc
	// hasLiveKeys is set if the record of a live resource has the master key.
	hasLiveKeys bool
}

// Merge adds the objects in the nodes' records to the database, and describes them. The records replace the objects
// of a restored database; other objects in the database take precedence. If the result contains an error, the records
// conflict, and tx must be discarded.
func Merge(tx *model.Tx, answers []Answer, req v1.RecoveryRequest) []v1.ApiCallRc {
	m := &merge{tx: tx, req: req, tags: map[string]map[string]bool{}, reported: map[string]bool{}}
	m.before, m.replaced = tx.Base(), map[string]bool{}
	m.isFirst = tx.Definitions.Len() == 0 && !slices.ContainsFunc(answers, m.hasOwnRecords) &&
		!slices.ContainsFunc(values(tx.Nodes.All), func(n model.Node) bool { return n.RecoveredFrom != "" })
	for _, node := range slices.Concat(req.Trust, req.SkipNodes) {
		if _, ok := tx.Nodes.Get(node); !ok {
			m.conflict(fmt.Sprintf("Node '%s' does not exist.", node), "field 'trust' or 'skip_nodes' names it",
				"See 'node list'.")
		}
	}
	for _, a := range answers {
		m.addAnswer(a)
	}
	if len(answers) > 0 && len(m.answered) == 0 {
		m.conflict("No node has supplied its records.", "all nodes are offline or still belong to the former cluster",
			"Let the nodes rejoin; see 'explain node NODE'.")
	}
	if len(m.witnesses) > 0 {
		m.restoreSettings()
	}
	m.restoreResources()
	m.restoreTrash()
	m.catchUpSuspects()
	isUnchanged := !tx.HasDurableChanges() || (m.isStale() && len(m.findings) == 0)
	if isUnchanged && !v1.HasError(m.findings) {
		m.findings = append(m.findings, v1.ApiCallRc{RetCode: v1.InfoNoop, Message: "There is nothing to recover.",
			Details: "No node that responded has records that are missing from the database."})
	}
	return m.findings
}

func (m *merge) conflict(message, cause, fix string) {
	m.findings = append(m.findings,
		v1.ApiCallRc{RetCode: v1.FailInvalidResourceState, Message: message, Cause: cause, Correction: fix})
}

// found describes a change that the database has missed.
func (m *merge) found(format string, args ...any) {
	m.findings = append(m.findings, v1.ApiCallRc{RetCode: v1.Created, Message: fmt.Sprintf(format, args...)})
}

func (m *merge) warn(message, cause, fix string) {
	m.findings = append(m.findings,
		v1.ApiCallRc{RetCode: v1.WarnNotFound, Message: message, Cause: cause, Correction: fix})
}

// pendingRecords returns the records of a node that may describe objects that the database does not have.
func pendingRecords(w *model.World, n *model.Node, in link.Inventory) (link.Records, bool) {
	own := w.Props()[keyClusterID]
	for _, r := range []link.Records{in.Records, in.Former} {
		isPending := r.Cluster != n.RecoveredFrom
		if r.Cluster == own {
			// The database may be older than the nodes.
			isPending = (isSafeMode(w) || n.AwaitsRecovery) && !isBeingAdopted(w)
		}
		if isPending && len(r.Items) > 0 {
			return r, true
		}
	}
	return link.Records{}, false
}

func (m *merge) addAnswer(a Answer) {
	if a.Err == nil {
		m.answered = append(m.answered, a.Node)
	}
	n, ok := m.tx.Nodes.Get(a.Node)
	if !ok || n.Type.IsSpecial() {
		return
	}
	if a.Err != nil {
		m.warn(fmt.Sprintf("The records of node '%s' cannot be read.", n.Name), a.Err.Error(),
			"Run 'holdfast recover' again when the node has rejoined. Until then, nothing is changed on it.")
		return
	}
	records, isPending := pendingRecords(m.tx.World, n, a.Inventory)
	if !isPending {
		return
	}
	next := *n
	next.AwaitsRecovery = false
	if n.Props[model.KeyHostName] == "" { // it has joined after the database was backed up
		next.RecoveredFrom = cmp.Or(n.RecoveredFrom, records.Cluster)
	}
	if records.Cluster != m.tx.Props()[keyClusterID] {
		next.RecoveredFrom = records.Cluster
	} else if isSafeMode(m.before) {
		next.MergedRecords = digest(records)
	}
	m.tx.PutNode(&next)
	if contains(m.req.SkipNodes, n.Name) {
		m.warn(fmt.Sprintf("The records of node '%s' are ignored.", n.Name), "field 'skip_nodes' names it",
			"Create its storage pools again. 'orphan list' then shows the volumes that no other node knows.")
		return
	}
	w := &witness{name: n.Name, cluster: records.Cluster, drbd: a.Inventory.DRBD, deviceNames: a.Inventory.DeviceNames,
		resources: map[string]*resourceRecord{}, revisions: map[string]uint64{}}
	if m.checkWitness(w, records) {
		m.witnesses = append(m.witnesses, w)
		m.addTags(n.Name, a.Inventory)
		m.restoreNode(w)
	}
}

// checkWitness decodes a node's records, and reports whether they can be used.
func (m *merge) checkWitness(w *witness, records link.Records) bool {
	const maxClusterBytes = 64
	message := fmt.Sprintf("The records of node '%s' cannot be used.", w.name)
	skip := "Ignore them with '--skip-nodes " + w.name + "'."
	var head struct{ Name string }
	if json.Unmarshal(records.Items[link.NodeRecord].Data, &head) != nil || len(w.cluster) > maxClusterBytes {
		m.conflict(message, "the record of the node itself is invalid", skip)
	} else if head.Name != w.name {
		m.conflict(message, fmt.Sprintf("they belong to node %.64q", head.Name),
			"Remove the node with 'node lost "+w.name+"', and create it with its former name. "+skip)
	} else if err := w.decode(records); err != nil {
		m.conflict(message, err.Error(), skip)
	} else if len(m.witnesses) > 0 && m.witnesses[0].cluster != w.cluster {
		m.conflict(message, "they belong to another cluster than those of node '"+m.witnesses[0].name+"'",
			"Ignore the nodes of one cluster with '--skip-nodes'.")
	} else {
		return true
	}
	return false
}

func (m *merge) addTags(node string, in link.Inventory) {
	if in.ScanProblem != "" {
		m.warn(fmt.Sprintf("Not all volumes on node '%s' can be verified.", node), in.ScanProblem,
			"Repair its storage. The volumes are assumed to exist.")
		return
	}
	tags := map[string]bool{}
	for _, tag := range in.Tags {
		tags[tag] = true
	}
	m.tags[model.Key(node)] = tags
}

// isAbsent reports whether a node is known to have no device with an ownership tag.
func (m *merge) isAbsent(node, uuid string) bool {
	tags, scanned := m.tags[model.Key(node)]
	return scanned && !tags[uuid]
}

// vote is a node's version of an object.
type vote[T any] struct {
	node     string
	revision uint64
	value    T
}

// ballots holds the votes by the key of their object.
type ballots[T any] map[string][]vote[T]

// add adds a node's vote, unless the node has a newer vote for the object. The votes of a node are consecutive.
func (b ballots[T]) add(key string, v vote[T]) {
	if last := len(b[key]) - 1; last < 0 || b[key][last].node != v.node {
		b[key] = append(b[key], v)
	} else if v.revision > b[key][last].revision {
		b[key][last] = v
	}
}

func newest[T any](votes []vote[T]) vote[T] {
	return slices.MaxFunc(votes, func(a, b vote[T]) int { return cmp.Compare(a.revision, b.revision) })
}

// elect returns the newest version of an object, and the nodes that have it. A node can claim any revision, so a
// majority of the nodes must have that version, counting those that it concerns even if they have not voted.
// Otherwise elect reports a conflict and returns no nodes. The version of a trusted node needs no majority.
func elect[T any](m *merge, object string, votes []vote[T], concerned func(T) []string) (value T, holders []string) {
	candidates := slices.DeleteFunc(slices.Clone(votes), func(v vote[T]) bool { return !contains(m.req.Trust, v.node) })
	isTrusted := len(candidates) > 0
	if !isTrusted {
		candidates = votes
	}
	best := newest(candidates)
	want := string(encode(best.value))
	var voters, versions []string
	for _, v := range votes {
		voters = append(voters, v.node)
		if string(encode(v.value)) == want {
			holders = append(holders, v.node)
		} else {
			versions = append(versions, fmt.Sprintf("node '%s' has another record, of revision %d", v.node, v.revision))
		}
	}
	if concerned != nil {
		for _, node := range concerned(best.value) {
			if !contains(voters, node) && !contains(m.req.SkipNodes, node) {
				voters = append(voters, node)
				versions = append(versions, fmt.Sprintf("node '%s' has not supplied a record", node))
			}
		}
	}
	cause := fmt.Sprintf("revision %d is recorded on %s; %s", best.revision, strings.Join(holders, ", "),
		strings.Join(versions, "; "))
	if !isTrusted && 2*len(holders) <= len(voters) {
		m.conflict("No majority of the nodes confirms the newest record of "+object+".", cause,
			"Let the missing nodes rejoin, or name the nodes whose records are correct with '--trust'. "+
				"To leave out a resource, such as one that was deleted, use '--skip-resources'.")
		return value, nil
	}
	if len(holders) < len(votes) {
		m.warn("The nodes have different records of "+object+".", cause,
			fmt.Sprintf("Revision %d is used. Check the steps of the other nodes.", best.revision))
	}
	return best.value, holders
}

// electAll calls restore with the elected version of each object. The function settings returns the argument of
// merge.confirm.
func electAll[T any](m *merge, kind string, b ballots[T], concerned, settings func(T) []string, restore func(T)) {
	for _, key := range slices.Sorted(maps.Keys(b)) {
		object := kind + " '" + strings.ToLower(key) + "'"
		value, holders := elect(m, object, b[key], concerned)
		if holders != nil && m.confirm(object, holders, settings(value)) {
			restore(value)
		}
	}
}
