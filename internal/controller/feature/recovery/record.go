package recovery

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// keyClusterID is the controller property that holds the ID of the cluster.
const keyClusterID = "Cluster/LocalID"

// nodeRecord is the record of a node. Like resourceRecord, it is stored on the nodes, so its format must remain
// readable.
type nodeRecord struct {
	Name            string
	Type            model.NodeType
	Props           map[string]string
	Interfaces      []model.NetInterface
	Pools           []model.Pool
	PoolDefinitions []model.PoolDefinition
	Connections     []model.NodeConnection `json:",omitempty"`
	ControllerProps map[string]string
}

// resourceRecord is a node's record of a resource.
type resourceRecord struct {
	Resource resource
	Group    model.Group
	// Keys holds Key and FormerKey of the node's volumes and snapshot devices, by UUID.
	Keys map[string][2]string `json:",omitempty"`
	// MasterKey is set only if the record has secrets, because it allows guessing the master passphrase.
	MasterKey *masterkey.Record `json:",omitempty"`
}

// resource is the part of a resourceRecord that is the same on all nodes.
type resource struct {
	Definition  model.Definition
	Replicas    []model.Resource           `json:",omitempty"`
	Connections []model.ResourceConnection `json:",omitempty"`
	Snapshots   []model.SnapshotDefinition `json:",omitempty"`
	Target      *model.Target              `json:",omitempty"`
	Files       []model.ExternalFile       `json:",omitempty"`
}

// members returns the nodes that have a replica or a snapshot of the resource.
func (r *resource) members() (out []string) {
	for _, replica := range r.Replicas {
		out = append(out, replica.Node)
	}
	for _, s := range r.Snapshots {
		for _, n := range s.Nodes {
			out = append(out, n.Node)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// eachKey calls f with the keys of every volume and snapshot device. f may change them, because the slices that
// hold them are copied first.
func (r *resource) eachKey(f func(node, uuid string, key, former *string)) {
	for i := range r.Replicas {
		replica := &r.Replicas[i]
		replica.Volumes = slices.Clone(replica.Volumes)
		for j := range replica.Volumes {
			v := &replica.Volumes[j]
			f(replica.Node, v.UUID, &v.Key, &v.FormerKey)
		}
	}
	for i := range r.Snapshots {
		s := &r.Snapshots[i]
		s.Nodes = slices.Clone(s.Nodes)
		for j := range s.Nodes {
			n := &s.Nodes[j]
			n.Devices = slices.Clone(n.Devices)
			for k := range n.Devices {
				f(n.Node, n.Devices[k].UUID, &n.Devices[k].Key, &n.Devices[k].FormerKey)
			}
		}
	}
}

// storedResource returns the replicas and snapshots of a definition.
func storedResource(w *model.World, name string) resource {
	return resource{Replicas: values(w.Resources.Under(name)), Snapshots: values(w.Snapshots.Under(name))}
}

func values[T any](all func(yield func(*T) bool)) (out []T) {
	for v := range all {
		out = append(out, *v)
	}
	return out
}

// Members returns the nodes that store a record of a resource.
func Members(w *model.World, definition string) []string {
	r := storedResource(w, definition)
	return r.members()
}

// RecordKeys returns the keys of a node's records, possibly with duplicates.
func RecordKeys(w *model.World, node string) []string {
	out := append(trashRecordKeys(w, node), link.NodeRecord)
	for r := range w.ResourcesOn(node) {
		out = append(out, model.Key(r.Definition))
	}
	for s := range w.Snapshots.All {
		if _, ok := s.OnNode(node); ok {
			out = append(out, model.Key(s.Definition))
		}
	}
	return out
}

// Record returns a node's record with the given key, or nil if it should have none.
func Record(w *model.World, node, key string) []byte {
	if n, ok := w.Nodes.Get(node); ok && key == link.NodeRecord {
		return encode(recordOfNode(w, n))
	}
	if id, ok := strings.CutPrefix(key, link.TrashRecordPrefix); ok {
		return recordOfTrash(w, node, id)
	}
	d, ok := w.Definitions.Get(key)
	if !ok {
		return nil
	}
	if !contains(Members(w, d.Name), node) {
		return nil
	}
	r := recordedResource(w, d)
	out := resourceRecord{Resource: *r, Keys: keysOf(w, d.Name, node)}
	if g, ok := w.Groups.Get(d.Group); ok {
		out.Group = *g
	}
	if len(out.Keys) > 0 || (r.Target != nil && r.Target.Username != "") {
		out.MasterKey = w.WrappedKey()
	}
	return encode(out)
}

// recordedResource returns a resource of the database as its nodes record it. It shares memory with the database.
func recordedResource(w *model.World, d *model.Definition) *resource {
	r := storedResource(w, d.Name)
	r.Definition, r.Connections = *d, values(w.ResourceConns.Under(d.Name))
	// The frequent changes of moves and running scrubs would make the nodes' records differ.
	r.Definition.Scrubs, r.Definition.Moves, r.Definition.UnmetNeed = finishedScrubs(d.Scrubs), nil, nil
	r.Target, _ = w.TargetOf(d.Name)
	r.Files = slices.DeleteFunc(values(w.Files.All), func(f model.ExternalFile) bool {
		return !desired.ReferencesFile(d, f.Path)
	})
	r.eachKey(func(_, _ string, key, former *string) { *key, *former = "", "" })
	for _, replica := range r.Replicas {
		for i, v := range replica.Volumes {
			if v.IsCopying() {
				replica.Volumes[i].From = &model.Origin{Copy: &model.Copy{}} // without its key and token
			}
		}
	}
	return &r
}

func finishedScrubs(s *model.Scrubs) *model.Scrubs {
	if s == nil {
		return nil
	}
	out := *s
	out.Running = nil
	return &out
}

// keysOf returns resourceRecord.Keys for a node.
func keysOf(w *model.World, definition, node string) map[string][2]string {
	r, out := storedResource(w, definition), map[string][2]string{}
	r.eachKey(func(owner, uuid string, key, former *string) {
		if *key != "" && model.Key(owner) == model.Key(node) {
			out[uuid] = [2]string{*key, *former}
		}
	})
	return out
}

func recordOfNode(w *model.World, n *model.Node) nodeRecord {
	out := nodeRecord{Name: n.Name, Type: n.Type, Props: recordedProps(n.Props), Interfaces: n.Interfaces,
		ControllerProps: recordedProps(w.Props())}
	for _, p := range values(w.Pools.Under(n.Name)) {
		p.Props = recordedProps(p.Props)
		out.Pools = append(out.Pools, p)
		if d, ok := w.PoolDefinitions.Get(p.Name); ok {
			out.PoolDefinitions = append(out.PoolDefinitions,
				model.PoolDefinition{Name: d.Name, UUID: d.UUID, Props: recordedProps(d.Props)})
		}
	}
	for c := range w.NodeConns.All {
		if contains([]string{c.A, c.B}, n.Name) {
			out.Connections = append(out.Connections, *c)
		}
	}
	return out
}

// recordedProps returns the properties without credentials, and without those that only a controller may decide.
func recordedProps(props map[string]string) map[string]string {
	out := maps.Clone(props)
	maps.DeleteFunc(out, func(key, _ string) bool {
		key = strings.TrimLeft(key, "/")
		isCredential := prop.IsSecret(key) && !strings.HasPrefix(key, "DrbdOptions/")
		isAccess := strings.HasPrefix(key, "Auth/") || strings.HasPrefix(key, "StorDriver/RemoteSpdk/")
		return isCredential || isAccess || key == keyClusterID
	})
	return out
}

func encode(v any) []byte {
	data, _ := json.Marshal(v) // marshaling plain data cannot fail
	return data
}

func isEqual(a, b any) bool { return bytes.Equal(encode(a), encode(b)) }

// contains reports whether names contains name, ignoring case.
func contains(names []string, name string) bool {
	return slices.ContainsFunc(names, func(n string) bool { return strings.EqualFold(n, name) })
}
