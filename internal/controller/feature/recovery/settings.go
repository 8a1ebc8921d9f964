package recovery

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/nodetoken"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// withDefaults returns props plus the defaults that it does not set.
func withDefaults(props, defaults map[string]string) map[string]string {
	out := map[string]string{}
	maps.Copy(out, defaults)
	maps.Copy(out, props)
	return out
}

// restoreNode adds the interfaces, properties and storage pools of a node.
func (m *merge) restoreNode(w *witness) {
	if m.isStale() {
		m.catchUpNode(w)
		return
	}
	n, _ := m.tx.Nodes.Get(w.name)
	if prop.IsTrue(w.node.Props[prop.KeyNodeToken]) && !contains(m.req.Trust, w.name) {
		delete(w.node.Props, prop.KeyNodeToken)
		m.warn(fmt.Sprintf("The property %s of node '%s' is not recovered.", prop.KeyNodeToken, w.name),
			"a node cannot grant itself access to the API", "If the node needs a token, set the property again.")
	}
	next := *n
	next.Props, next.Interfaces = withDefaults(n.Props, w.node.Props), slices.Clone(n.Interfaces)
	if w.node.Type == model.NodeCombined {
		next.Type = w.node.Type
	}
	for _, i := range w.node.Interfaces {
		if _, ok := next.Interface(i.Name); !ok {
			next.Interfaces = append(next.Interfaces, i)
		}
	}
	m.tx.PutNode(&next)
	for _, p := range w.node.Pools {
		if old, ok := m.tx.Pools.Get(p.Node, p.Name); ok {
			if old.Kind != p.Kind || old.Props[model.KeyPoolBacking] != p.Props[model.KeyPoolBacking] {
				m.conflict(fmt.Sprintf("Storage pool '%s' on node '%s' differs from its record.", p.Name, p.Node),
					fmt.Sprintf("it was a %s pool on %q", p.Kind, p.Props[model.KeyPoolBacking]),
					"Delete it with 'storage-pool delete "+p.Node+" "+p.Name+"'.")
			}
			p.Props = withDefaults(old.Props, p.Props)
		}
		m.tx.PutPool(&p)
	}
}

// restoreSettings restores the objects that several nodes share, apart from resources.
func (m *merge) restoreSettings() {
	var props []vote[map[string]string]
	pools, connections := ballots[model.PoolDefinition]{}, ballots[model.NodeConnection]{}
	for _, w := range m.witnesses {
		revision := w.revisions[link.NodeRecord]
		props = append(props, vote[map[string]string]{w.name, revision, w.node.ControllerProps})
		for _, d := range w.node.PoolDefinitions {
			if _, ok := m.tx.PoolDefinitions.Get(d.Name); m.isFirst || m.isStale() || !ok {
				pools.add(model.Key(d.Name), vote[model.PoolDefinition]{w.name, revision, d})
			}
		}
		for _, c := range w.node.Connections {
			_, hasA := m.tx.Nodes.Get(c.A)
			_, hasB := m.tx.Nodes.Get(c.B)
			_, exists := m.tx.NodeConns.Get(c.A, c.B)
			if isWanted := !exists || m.isStale(); isWanted && hasA && hasB {
				connections.add(model.Key(c.A, c.B), vote[model.NodeConnection]{w.name, revision, c})
			}
		}
	}
	if m.isFirst {
		m.restoreControllerProps(props)
	} else if m.isStale() {
		m.catchUpControllerProps(props)
	}
	keepChanged(m, "storage pool definition", pools, func(d model.PoolDefinition) any {
		if old, ok := m.tx.PoolDefinitions.Get(d.Name); ok {
			return model.PoolDefinition{Name: old.Name, UUID: old.UUID, Props: recordedProps(old.Props)}
		}
		return nil
	})
	keepChanged(m, "node connection", connections, func(c model.NodeConnection) any {
		old, _ := m.tx.NodeConns.Get(c.A, c.B)
		return old
	})
	electAll(m, "storage pool definition", pools, nil,
		func(d model.PoolDefinition) []string {
			return describeProps(d.Props, func(string) bool { return true })
		},
		func(d model.PoolDefinition) {
			if old, ok := m.tx.PoolDefinitions.Get(d.Name); ok && m.isStale() {
				d.Props = newerProps(old.Props, d.Props)
			}
			m.tx.PutPoolDefinition(&d)
		})
	electAll(m, "node connection", connections, func(c model.NodeConnection) []string { return []string{c.A, c.B} },
		func(model.NodeConnection) []string { return nil }, // both of its nodes must agree
		func(c model.NodeConnection) { m.tx.PutNodeConn(&c) })
}

func (m *merge) restoreControllerProps(votes []vote[map[string]string]) {
	props, holders := elect(m, "the controller's properties", votes, nil)
	if holders == nil {
		return
	}
	if prop.IsTrue(props[prop.KeyNodeToken]) {
		delete(props, prop.KeyNodeToken)
		m.warn("Node tokens are not enabled again.", "a node could have removed its own exemption from its record",
			"Set "+prop.KeyNodeToken+" to false on the nodes that need no token, and repeat 'platform setup'.")
	}
	own, replaced := maps.Clone(m.tx.Props()), recordedProps(m.tx.Props())
	maps.DeleteFunc(own, func(key, _ string) bool { _, ok := replaced[key]; return ok })
	next := withDefaults(own, recordedProps(props))
	if value, isSet := replaced[prop.KeyNodeToken]; isSet {
		next[prop.KeyNodeToken] = value // the administrator's choice in the new cluster
	}
	var changed []string
	for _, key := range slices.Sorted(maps.Keys(withDefaults(next, replaced))) {
		if next[key] != m.tx.Props()[key] {
			changed = append(changed, key)
		}
	}
	settings := describeProps(withDefaults(next, replaced), func(key string) bool { return contains(changed, key) })
	if len(changed) > 0 && m.confirm("the controller's properties", holders, settings) {
		m.tx.SetController(&model.Controller{Props: next})
		nodetoken.RevokeAll(m.tx) // the properties may disable them; otherwise they are replaced
		m.findings = append(m.findings, v1.ApiCallRc{RetCode: v1.Modified,
			Message: "Found controller properties: " + strings.Join(changed, ", ") + "."})
	}
}

// restoreDependencies restores the resource groups and the master key that the given records refer to.
func (m *merge) restoreDependencies(isWanted func(key string) bool) {
	groups, keys := ballots[model.Group]{}, ballots[masterkey.Record]{}
	for _, w := range m.witnesses {
		for key, r := range w.resources {
			if !isWanted(key) {
				continue
			}
			if _, exists := m.tx.Groups.Get(r.Group.Name); m.isFirst || m.isStale() || !exists {
				groups.add(model.Key(r.Group.Name), vote[model.Group]{w.name, w.revisions[key], r.Group})
			}
			if r.MasterKey != nil {
				keys.add("", vote[masterkey.Record]{w.name, w.revisions[key], *r.MasterKey})
			}
		}
	}
	keepChanged(m, "resource group", groups, func(g model.Group) any {
		old, _ := m.tx.Groups.Get(g.Name)
		return old
	})
	electAll(m, "resource group", groups, nil, m.groupSettings, func(g model.Group) { m.tx.PutGroup(&g) })
	m.hasLiveKeys = len(keys) > 0
	if m.hasLiveKeys {
		m.restoreMasterKey(keys[""])
	}
}

func (m *merge) restoreMasterKey(votes []vote[masterkey.Record]) {
	w, cluster := m.before, m.witnesses[0].cluster
	if w.WrappedKey() != nil && m.isStale() {
		m.catchUpMasterKey(votes)
		return
	}
	if w.WrappedKey() != nil && contains([]string{w.Controller().KeyRecoveredFrom, w.Props()[keyClusterID]}, cluster) {
		return
	}
	if w.WrappedKey() != nil && hasSecrets(w) {
		m.conflict("The master key cannot be recovered.", "this cluster already encrypts secrets with another key",
			"Delete its remotes, gateway targets and encrypted resources, or leave out the former cluster's "+
				"encrypted resources with '--skip-resources'.")
		return
	}
	if key, holders := elect(m, "the master key", votes, nil); holders != nil {
		m.tx.RecoverWrappedKey(key, cluster)
		m.dropManagedRemotes()
		m.findings = append(m.findings, v1.ApiCallRc{RetCode: v1.Created, Message: "Found the master key.",
			Correction: "After the recovery, unlock it with 'encryption enter-passphrase' and the former passphrase."})
	}
}

// dropManagedRemotes deletes the remotes that a driver has created since the loss of the database, because the
// recovered master key cannot decrypt their keys. The driver creates them again.
func (m *merge) dropManagedRemotes() {
	for _, r := range values(m.tx.Remotes.All) {
		if r.Managed {
			m.tx.DeleteRemote(r.Name)
		}
	}
}

// hasSecrets reports whether anything may be encrypted with the master key, except what a driver creates again.
func hasSecrets(w *model.World) bool {
	found := slices.ContainsFunc(values(w.Remotes.All), func(r model.Remote) bool { return !r.Managed }) ||
		slices.ContainsFunc(values(w.Targets.All), func(t model.Target) bool { return t.Username != "" })
	found = found || slices.ContainsFunc(slices.Collect(w.Trash.All), isEncrypted)
	for d := range w.Definitions.All {
		r := storedResource(w, d.Name)
		r.eachKey(func(_, _ string, key, _ *string) { found = found || *key != "" })
		for _, vd := range d.Volumes {
			found = found || vd.Props[volumekey.PropPassphrase] != ""
		}
	}
	return found
}
