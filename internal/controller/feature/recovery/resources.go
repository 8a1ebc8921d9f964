package recovery

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

func (m *merge) restoreResources() {
	all := ballots[*resource]{}
	for _, w := range m.witnesses {
		for key, r := range w.resources {
			all.add(key, vote[*resource]{w.name, w.revisions[key], &r.Resource})
		}
	}
	for _, name := range m.req.SkipResources {
		if all[model.Key(name)] == nil {
			m.conflict(fmt.Sprintf("No node has a record of resource '%s'.", name), "field 'skip_resources' names it",
				"Correct the name, or omit it.")
		}
	}
	elected := m.removeOutdated(all)
	for _, name := range m.req.SkipResources {
		delete(all, model.Key(name))
	}
	m.restoreDependencies(func(key string) bool { return all[key] != nil })
	for _, r := range elected {
		m.putNewer(r)
	}
	// If two resources claim the same minor number or port, the resource with fewer records is reported.
	for _, key := range slices.SortedFunc(maps.Keys(all), func(a, b string) int {
		return cmp.Or(len(all[b])-len(all[a]), strings.Compare(a, b))
	}) {
		name := all[key][0].value.Definition.Name
		if _, existed := m.before.Definitions.Get(key); !existed {
			m.restoreResource(name, all[key])
		}
		m.completeResource(name)
	}
	for _, name := range m.req.SkipResources {
		if m.hasOwnWitnesses() {
			m.completeResource(name) // the nodes would otherwise lose their keys
		}
	}
	m.finishCatchUp()
}

// restoreResource creates a resource from the elected record, including the replicas on nodes that have not
// answered: removing them would disconnect those nodes.
func (m *merge) restoreResource(name string, votes []vote[*resource]) {
	r, holders := elect(m, "resource '"+name+"'", votes, (*resource).members)
	if holders == nil || !m.checkMembers(r) || !m.confirm("resource '"+name+"'", holders, privilegedSettings(r)) {
		return
	}
	if !m.putDisarmed(r) {
		return
	}
	m.restoreUnames(name, holders)
	m.findings = append(m.findings, v1.ApiCallRc{RetCode: v1.Created, ObjRefs: map[string]string{"RscDfn": name},
		Message: fmt.Sprintf("Found resource '%s' on %s (volumes: %d, snapshots: %d).", name,
			strings.Join(r.members(), ", "), len(r.Definition.Volumes), len(r.Snapshots))})
	for _, w := range m.witnesses {
		if replica, ok := m.tx.Resources.Get(name, w.name); ok && contains(holders, w.name) {
			m.checkEndpoints(replica, w.drbd[name])
		}
	}
}

// putDisarmed stores a resource without its unfinished changes, and reports whether anything was stored.
func (m *merge) putDisarmed(r *resource) bool {
	name := r.Definition.Name
	if unfinished := m.disarm(r); len(unfinished) > 0 {
		m.warn(fmt.Sprintf("Unfinished changes of resource '%s' are not resumed.", name),
			strings.Join(unfinished, "; "), "Check the resource, and repeat the commands that are still needed.")
	}
	if len(r.members()) == 0 {
		return false
	}
	if taken := takenBy(m.tx.World, r); taken != "" {
		m.conflict(fmt.Sprintf("Resource '%s' cannot be recovered.", name), "another resource has its "+taken,
			"Delete the other resource, or leave out one of them with '--skip-resources'.")
		return false
	}
	m.put(r)
	return true
}

// checkMembers reports whether all nodes of a resource exist. Nodes are never created from records, because the
// controller would then connect to an address that a node has chosen.
func (m *merge) checkMembers(r *resource) bool {
	complete := true
	for _, node := range r.members() {
		if n, ok := m.tx.Nodes.Get(node); ok && n.Name == node {
			continue
		}
		if complete = false; !m.reported[model.Key(node)] {
			m.reported[model.Key(node)] = true
			m.conflict(fmt.Sprintf("Node '%s' has not been added to this cluster.", node),
				fmt.Sprintf("it has replicas or snapshots, for example of resource '%s'", r.Definition.Name),
				"Run 'node create "+node+" ADDRESS' with its former address, even if it is offline. If it is "+
					"permanently lost, run 'node lost "+node+"' after the recovery.")
		}
	}
	return complete
}

// takenBy describes something that a resource needs exclusively and that is in use, or returns "".
func takenBy(w *model.World, r *resource) string {
	for _, vd := range r.Definition.Volumes {
		if vd.Minor >= 0 && w.MinorUsed(vd.Minor) {
			return fmt.Sprintf("DRBD minor number %d", vd.Minor)
		}
	}
	for _, replica := range r.Replicas {
		if replica.DRBD != nil && slices.ContainsFunc(replica.DRBD.Ports, func(port int) bool {
			return w.PortUsed(replica.Node, port)
		}) {
			return fmt.Sprintf("port %d on node '%s'", replica.DRBD.Ports[0], replica.Node)
		}
	}
	for _, f := range r.Files {
		if old, ok := w.File(f.Path); ok && !bytes.Equal(old.Content, f.Content) {
			return "external file " + f.Path + ", with other content"
		}
	}
	if r.Target != nil {
		if _, ok := w.Targets.Get(string(r.Target.Kind), r.Target.ID); ok {
			return fmt.Sprintf("gateway target %q", r.Target.ID)
		}
	}
	return ""
}

func (m *merge) put(r *resource) {
	m.tx.PutDefinition(&r.Definition)
	m.putMembers(r)
	for _, c := range r.Connections {
		m.tx.PutResourceConn(&c)
	}
	for _, f := range r.Files {
		m.tx.PutFile(&f)
	}
	if r.Target != nil {
		m.tx.PutTarget(r.Target)
	}
}

func (m *merge) putMembers(r *resource) {
	for _, replica := range r.Replicas {
		m.tx.PutResource(&replica)
	}
	for _, s := range r.Snapshots {
		m.tx.PutSnapshot(&s)
	}
}

// restoreUnames gives the nodes that have not connected yet the host names under which their peers know them.
func (m *merge) restoreUnames(resource string, holders []string) {
	for _, w := range m.witnesses {
		if w.drbd[resource] == nil || !contains(holders, w.name) {
			continue
		}
		for _, peer := range w.drbd[resource].Nodes {
			n, _ := m.tx.Nodes.Get(peer.Name)
			_, isMember := m.tx.Resources.Get(resource, peer.Name)
			if isMember && n.Props[model.KeyHostName] == "" && name.CheckNode(peer.Uname) == nil {
				next := *n
				next.Props = withDefaults(map[string]string{model.KeyHostName: peer.Uname}, n.Props)
				m.tx.PutNode(&next)
			}
		}
	}
}

// checkEndpoints reports a conflict if a replica would connect to a peer differently than it does now.
func (m *merge) checkEndpoints(r *model.Resource, running *link.DRBD) {
	next := desired.Resource(m.tx.World, r).DRBD
	if running == nil || next == nil {
		return
	}
	before, after := endpoints(running, r.Node), endpoints(next, r.Node)
	for _, node := range slices.Sorted(maps.Keys(before)) {
		if now, ok := after[node]; ok && now != before[node] && !m.reported["address "+node] {
			m.reported["address "+node] = true
			m.conflict(fmt.Sprintf("The recovery would interrupt the replication with node '%s'.", node),
				fmt.Sprintf("resource '%s' on node '%s' uses %.200q, but would use %q", r.Definition, r.Node,
					before[node], now),
				"Let the node rejoin, or give it its former interfaces and properties with 'node interface' and "+
					"'node set-property'.")
		}
	}
}

// endpoints describes the addresses in a node's DRBD configuration, by node. Paths count for the peer.
func endpoints(d *link.DRBD, local string) map[string]string {
	out := map[string]string{}
	for _, n := range d.Nodes {
		out[n.Name] = strings.TrimSpace(fmt.Sprintf("%s port %d %s", n.Address, n.Port, n.OutsideAddress))
	}
	for _, c := range d.Connections {
		peer := c.A
		if peer == local {
			peer = c.B
		}
		for _, p := range c.Paths {
			if p.Name != drbd.PlaceholderPath {
				out[peer] += ", path " + p.AddressA + " to " + p.AddressB
			}
		}
	}
	return out
}

// completeResource adds the keys, which only a volume's own node knows, to a resource in the database. It also
// compares the resource with the nodes' records and ownership tags.
func (m *merge) completeResource(name string) {
	d, ok := m.tx.Definitions.Get(name)
	if !ok {
		return
	}
	stored, keys := storedResource(m.tx.World, name), map[string]map[string][2]string{}
	for _, w := range m.witnesses {
		record, ok := w.resources[model.Key(name)]
		if !ok {
			continue
		}
		_, existed := m.before.Definitions.Get(name)
		isDecided := !existed || m.replaced[model.Key(name)] || contains(m.req.SkipResources, name)
		if !isDecided && record.Resource.Definition.UUID != d.UUID {
			m.conflict(fmt.Sprintf("Resource '%s' on node '%s' cannot be recovered.", name, w.name),
				"the cluster has another resource with that name",
				"Delete the other resource, or use '--skip-resources "+name+"'.")
			continue
		}
		keys[w.name] = currentKeys(record, d)
		m.checkDevices(w.name, &record.Resource, &stored)
	}
	changed := false
	stored.eachKey(func(node, uuid string, key, former *string) {
		if k, ok := keys[node][uuid]; ok && k != [2]string{*key, *former} {
			*key, *former, changed = k[0], k[1], true
		}
	})
	if changed {
		m.putMembers(&stored)
	}
}

// currentKeys returns the keys in a record, with the passphrase changes of d that its node has missed.
func currentKeys(record *resourceRecord, d *model.Definition) map[string][2]string {
	keys := maps.Clone(record.Keys)
	for _, replica := range record.Resource.Replicas {
		for _, v := range replica.Volumes {
			recorded, _ := record.Resource.Definition.Volume(v.Number)
			accepted, _ := d.Volume(v.Number)
			passphrase := accepted.Props[volumekey.PropPassphrase]
			isMissed := passphrase != "" && passphrase != recorded.Props[volumekey.PropPassphrase]
			if k, ok := keys[v.UUID]; ok && isMissed && k[1] == "" {
				keys[v.UUID] = [2]string{passphrase, k[0]}
			}
		}
	}
	return keys
}

// checkDevices warns about the devices of a node that only the database or only the node has.
func (m *merge) checkDevices(node string, recorded, stored *resource) {
	name, known := recorded.Definition.Name, map[string]bool{}
	stored.eachKey(func(_, uuid string, _, _ *string) { known[uuid] = true })
	isUnknown := false
	recorded.eachKey(func(owner, uuid string, _, _ *string) {
		if owner == node && !known[uuid] && !m.isAbsent(node, uuid) {
			isUnknown = true
		}
	})
	if isUnknown {
		m.warn(fmt.Sprintf("Node '%s' has volumes or snapshots of resource '%s' that are not recovered.", node, name),
			"the accepted record of the resource does not contain them",
			"They remain on the node unchanged. 'orphan list' shows the volumes once the node is online.")
	}
	d, _ := m.tx.Definitions.Get(name)
	isExpected := func(v model.Volume) bool {
		vd, _ := d.Volume(v.Number)
		return v.Created && vd.Deleting == nil
	}
	if r, ok := m.tx.Resources.Get(name, node); ok && m.isStorageMissing(r, isExpected) {
		m.warn(fmt.Sprintf("The storage of resource '%s' on node '%s' is missing.", name, node),
			"no device has its ownership tag",
			"Make the storage available again, or delete the replica after the recovery.")
	}
}
