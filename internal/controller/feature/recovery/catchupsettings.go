package recovery

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// keepChanged removes the ballots of a restored database whose newest vote equals the stored object, and describes the
// others.
func keepChanged[T any](m *merge, kind string, b ballots[T], stored func(T) any) {
	if !m.isStale() {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(b)) {
		if value := newest(b[key]).value; isEqual(value, stored(value)) && isCommon(b[key], value) {
			delete(b, key)
		} else {
			m.found("Found changes of %s '%s'.", kind, strings.ToLower(key))
		}
	}
}

// newerProps returns the recorded properties, plus the stored properties that a node cannot decide. A record can
// withdraw node tokens, but not grant them.
func newerProps(stored, recorded map[string]string) map[string]string {
	out, replaceable := withDefaults(recordedProps(recorded), nil), recordedProps(stored)
	value, isSet := out[prop.KeyNodeToken]
	if prop.IsTrue(value) || (!isSet && !prop.IsTrue(stored[prop.KeyNodeToken])) {
		delete(out, prop.KeyNodeToken)
		delete(replaceable, prop.KeyNodeToken)
	}
	for key, value := range stored {
		if _, ok := replaceable[key]; !ok {
			out[key] = value
		}
	}
	return out
}

// catchUpNode replaces the properties, interfaces and storage pools of a node. The interface through which the
// controller has reached the node is kept.
func (m *merge) catchUpNode(w *witness) {
	n, _ := m.tx.Nodes.Get(w.name)
	next := *n
	next.Props, next.Interfaces = newerProps(n.Props, w.node.Props), slices.Clone(n.Interfaces)
	for _, recorded := range w.node.Interfaces {
		i := slices.IndexFunc(next.Interfaces, func(o model.NetInterface) bool {
			return strings.EqualFold(o.Name, recorded.Name)
		})
		if i < 0 {
			next.Interfaces = append(next.Interfaces, recorded)
		} else if !strings.EqualFold(recorded.Name, n.ActiveInterface) {
			next.Interfaces[i] = recorded
		}
	}
	if !isEqual(n, next) {
		m.found("Found changes of the properties or interfaces of node '%s'.", n.Name)
	}
	if n.Evacuating || n.Deleting != nil {
		next.Evacuating, next.Deleting = false, nil
		m.warn(fmt.Sprintf("The evacuation or deletion of node '%s' is not resumed.", n.Name),
			"it may have been canceled since", "Repeat the command if it is still needed.")
	}
	m.tx.PutNode(&next)
	for _, p := range w.node.Pools {
		old, ok := m.tx.Pools.Get(p.Node, p.Name)
		if ok {
			p.Props = newerProps(old.Props, p.Props)
		}
		if !isEqual(old, p) {
			m.tx.PutPool(&p)
			m.found("Found changes of storage pool '%s' on node '%s'.", p.Name, p.Node)
		}
	}
}

// removeDeletedPools removes the storage pools that neither their node nor any resource knows.
func (m *merge) removeDeletedPools() {
	if !m.isStale() {
		return
	}
	for _, w := range m.witnesses {
		for p := range m.before.Pools.Under(w.name) {
			isRecorded := slices.ContainsFunc(w.node.Pools, func(o model.Pool) bool {
				return strings.EqualFold(o.Name, p.Name)
			})
			if !isRecorded && len(slices.Collect(m.tx.ResourcesIn(p.Node, p.Name))) == 0 {
				m.tx.DeletePool(p.Node, p.Name)
				m.found("Storage pool '%s' has been deleted from node '%s'.", p.Name, p.Node)
			}
		}
	}
}

func (m *merge) catchUpControllerProps(votes []vote[map[string]string]) {
	const object = "the controller's properties"
	stored := m.tx.Props()
	if value := newest(votes).value; maps.Equal(newerProps(stored, value), stored) && isCommon(votes, value) {
		return
	}
	props, holders := elect(m, object, votes, nil)
	next := newerProps(stored, props)
	changed := describeProps(withDefaults(next, stored), func(key string) bool { return next[key] != stored[key] })
	if holders != nil && len(changed) > 0 && m.confirm(object, holders, changed) {
		m.tx.SetController(&model.Controller{Props: next})
		m.found("Found controller properties that were set or removed: %.2000s.", strings.Join(changed, ", "))
	}
}

// catchUpMasterKey keeps a restore from reviving a master passphrase that has been replaced.
func (m *merge) catchUpMasterKey(votes []vote[masterkey.Record]) {
	const object = "the master key"
	stored := *m.before.WrappedKey()
	if newest(votes).value == stored && isCommon(votes, stored) {
		return
	}
	key, holders := elect(m, object, votes, nil)
	if holders != nil && key != stored && m.confirm(object, holders, []string{"another master passphrase"}) {
		m.tx.RecoverWrappedKey(key, "")
		m.found("The master passphrase has been changed. Enter the newer one with 'encryption enter-passphrase'.")
	}
}

// catchUpSuspects gives the remotes of a restored database the findings of later scrubs.
func (m *merge) catchUpSuspects() {
	if !m.isStale() {
		return
	}
	definitions := values(m.tx.Definitions.All)
	for e := range m.tx.Trash.All {
		definitions = append(definitions, e.Definition)
	}
	for _, d := range definitions {
		if d.Scrubs == nil || len(d.Scrubs.Suspects) == 0 {
			continue
		}
		m.tx.PublishSuspects(slices.DeleteFunc(slices.Clone(d.Scrubs.Suspects), func(p model.SuspectPeriod) bool {
			return p.Resource != d.Name // a record says nothing about other resources
		}))
	}
}
