package adopt

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func (g *giving) snapshots() {
	for s := range g.w.Snapshots.All {
		d, ok := g.w.Definitions.Get(s.Definition)
		object := quoted("snapshot", s.Name) + " of " + quoted("resource", s.Definition)
		if !ok || s.Deleting != nil || s.Group != "" {
			g.find(object, "it is being taken or deleted, and is left out", "Wait until that is over.")
			continue
		}
		flags := snapshotSuccessful
		if s.Automatic != nil {
			flags |= snapshotAutomatic
		}
		name := key(s.Name)
		g.put("RESOURCE_DEFINITIONS", []string{"resource_name", "snapshot_name"}, row{"uuid": s.UUID, "resource_name": key(d.Name), "snapshot_name": name, "snapshot_dsp_name": s.Name,
			"resource_flags": flags, "layer_stack": "[]", "resource_group_name": key(d.Group), "parent_uuid": d.UUID})
		g.set("/SNAP_DFNS/"+key(d.Name)+"/"+name, object, s.Props)
		g.paths = append(g.paths, "/snapshotdefinitions/"+key(d.Name)+"/"+name)
		for _, v := range s.Volumes {
			g.put("VOLUME_DEFINITIONS", []string{"resource_name", "snapshot_name", "vlm_nr"},
				row{"uuid": v.UUID, "resource_name": key(d.Name), "snapshot_name": name, "vlm_nr": v.Number, "vlm_size": v.SizeKiB, "vlm_flags": 0})
			g.set("/SNAP_VLM_DFNS_VLM_DFN/"+key(d.Name)+"/"+name+"/"+decimal(v.Number), object, withoutZeros(v.Props))
		}
		var ids []string
		for _, n := range s.Nodes {
			if model.HasLayer(n.Stack, v1.LayerTypeDrbd) {
				ids = append(ids, decimal(g.nodeID(s.Definition, n.Node)))
			}
			g.snapshotNode(s, n, object)
		}
		if len(ids) > 0 {
			g.drbdDefinition(d, name, "")
			g.property("/SNAP_DFNS/"+key(d.Name)+"/"+name, keyNodeIDs, strings.Join(ids, ","))
		}
	}
}

// keyNodeIDs is LINSTOR's note on a snapshot: whose bits are to be cleared in the metadata of a
// copy that is made from it.
const keyNodeIDs = "BackupShipping/BackupNodeIdsToReset"

// nodeID is the number that a node has in a resource; 0 where its replica is gone.
func (g *giving) nodeID(definition, node string) int {
	if r, ok := g.w.Resources.Get(definition, node); ok && r.DRBD != nil {
		return r.DRBD.NodeID
	}
	return 0
}

// snapshotNode writes what a node has of a snapshot, as a replica of its own.
func (g *giving) snapshotNode(s *model.SnapshotDefinition, n model.SnapshotNode, object string) {
	at := place{node: key(n.Node), resource: key(s.Definition), snapshot: key(s.Name)}
	g.resource(at, n.UUID, 0, n.Created)
	var volumes []model.Volume
	for _, d := range n.Devices {
		g.put("VOLUMES", []string{"node_name", "resource_name", "snapshot_name", "vlm_nr"},
			row{"uuid": d.UUID, "node_name": at.node, "resource_name": at.resource, "snapshot_name": at.snapshot, "vlm_nr": d.Number, "vlm_flags": 0})
		volumes = append(volumes, model.Volume{Number: d.Number, Pool: d.Pool, Parts: d.Parts, Key: d.Key})
	}
	// A snapshot has no port.
	drbd := &model.ReplicaDRBD{NodeID: g.nodeID(s.Definition, n.Node), PeerSlots: n.PeerSlots, Ports: []int{-1}}
	g.layers(at, object, n.Stack, false, drbd, volumes)
}

func (g *giving) connections() {
	pair := func(a, b string) row {
		return row{"node_name_src": key(a), "node_name_dst": key(b)}
	}
	for c := range g.w.NodeConns.All {
		r, keys := pair(c.A, c.B), []string{"node_name_src", "node_name_dst"}
		r["uuid"] = g.uuid("NODE_CONNECTIONS", keys, r)
		g.put("NODE_CONNECTIONS", keys, r)
		g.set("/NODE_CONNS/"+key(c.A)+"/"+key(c.B), "the connection of "+quoted("node", c.A)+" and "+quoted("node", c.B), c.Props)
	}
	for c := range g.w.ResourceConns.All {
		r, keys := pair(c.A, c.B), []string{"node_name_src", "node_name_dst", "resource_name"}
		r["resource_name"], r["snapshot_name"], r["flags"] = key(c.Definition), "", 0
		r["uuid"] = g.uuid("RESOURCE_CONNECTIONS", keys, r)
		g.put("RESOURCE_CONNECTIONS", keys, r)
		g.set("/RSC_CONNS/"+key(c.A)+"/"+key(c.B)+"/"+key(c.Definition), quoted("resource", c.Definition), c.Props)
	}
}

func (g *giving) others() {
	for s := range g.w.KeyValueStores.All {
		r := row{"kvs_name": key(s.Name), "kvs_dsp_name": s.Name}
		r["uuid"] = g.uuid("KEY_VALUE_STORE", []string{"kvs_name"}, r)
		g.put("KEY_VALUE_STORE", []string{"kvs_name"}, r)
		for k, v := range s.Props {
			g.property("/KVS/"+key(s.Name), k, v)
		}
		g.paths = append(g.paths, "/keyvaluestores/"+key(s.Name))
	}
	for f := range g.w.Files.All {
		g.put("FILES", []string{"path"}, row{"uuid": f.UUID, "path": f.Path, "flags": 0, "content": base64.StdEncoding.EncodeToString(f.Content),
			"content_checksum": fmt.Sprintf("%X", sha256.Sum256(f.Content))})
		g.paths = append(g.paths, "/extfiles/"+f.Path)
	}
	for s := range g.w.Schedules.All {
		failure := 1
		if s.RetryOnFail {
			failure = retry
		}
		r := row{"uuid": s.UUID, "name": key(s.Name), "dsp_name": s.Name, "flags": 0, "full_cron": s.FullCron, "inc_cron": some(s.IncCron), "on_failure": failure}
		for column, n := range map[string]*int{"keep_local": s.KeepLocal, "keep_remote": s.KeepRemote, "max_retries": s.MaxRetries} {
			if n != nil {
				r[column] = *n
			} else if old := g.old("SCHEDULES", []string{"name"}, r); old != nil && fmt.Sprint(old[column]) != fmt.Sprint(unlimited) {
				r[column] = nil
			}
		}
		g.put("SCHEDULES", []string{"name"}, r)
		g.paths = append(g.paths, "/schedule/"+key(s.Name))
	}
	for t := range g.w.Targets.All {
		g.find(quoted("target", t.ID), "LINSTOR does not move targets to another node when their node fails", "Install drbd-reactor and LINSTOR Gateway on the nodes.")
	}
	g.remotes()
}

func (g *giving) remotes() {
	for _, t := range g.was.tables {
		for _, r := range t.Data {
			if t.Name == "LINSTOR_REMOTES" && strings.HasPrefix(fmt.Sprint(r["dsp_name"]), "local-remote-generated") {
				g.rows[t.Name] = append(g.rows[t.Name], r) // LINSTOR's name for its own cluster
				g.paths = append(g.paths, "/remote/"+fmt.Sprint(r["name"]))
			}
		}
	}
	for r := range g.w.Remotes.All {
		name, common := []string{"name"}, row{"uuid": r.UUID, "name": key(r.Name), "dsp_name": r.Name, "flags": 0}
		switch r.Kind {
		case model.RemoteS3:
			if r.PathStyle {
				common["flags"] = s3PathStyle
			}
			common["endpoint"], common["bucket"], common["region"], common["access_key"], common["secret_key"] = r.Endpoint, r.Bucket, r.Region, r.AccessKey, r.SecretKey
			g.put("S3_REMOTES", name, common)
		case model.RemoteLinstor:
			common["url"], common["encrypted_passphrase"], common["cluster_id"] = r.Endpoint, some(r.Passphrase), some(r.Cluster)
			g.put("LINSTOR_REMOTES", name, common)
		case model.RemoteEBS:
			common["url"], common["region"], common["availability_zone"], common["access_key"], common["secret_key"] = r.Endpoint, r.Region, r.Zone, r.AccessKey, r.SecretKey
			g.put("EBS_REMOTES", name, common)
		}
		g.paths = append(g.paths, "/remote/"+key(r.Name))
	}
}

// property writes one property as it is.
func (g *giving) property(path, name, value string) {
	if g.props[path] == nil {
		g.props[path] = map[string]string{}
	}
	g.props[path][name] = value
}

// kept tells whether a property is one that LINSTOR notes when it takes a snapshot, or has measured
// of a pool. Such stay as they were for objects that are still there.
func kept(at, name string) bool {
	switch {
	case strings.HasPrefix(at, "/STOR_POOLS/"):
		return strings.HasPrefix(name, "StorDriver/internal/")
	case strings.HasPrefix(at, "/SNAP_DFNS/"):
		return name == keyNodeIDs
	}
	return slices.ContainsFunc([]string{"/SNAPS_RSC/", "/SNAP_DFNS_RSC_DFN/", "/SNAP_VLMS_VLM/"}, func(p string) bool { return strings.HasPrefix(at, p) })
}

// properties writes all that were collected.
func (g *giving) properties() {
	for _, t := range g.was.tables {
		for _, r := range t.Data {
			if t.Name != "PROPS_CONTAINERS" {
				break
			}
			at, name := fmt.Sprint(r["props_instance"]), fmt.Sprint(r["prop_key"])
			if kept(at, name) && g.still(at) {
				g.property(at, name, fmt.Sprint(r["prop_value"]))
			}
		}
	}
	for _, at := range sortedKeys(g.props) {
		for _, name := range sortedKeys(g.props[at]) {
			g.rows["PROPS_CONTAINERS"] = append(g.rows["PROPS_CONTAINERS"], row{"props_instance": at, "prop_key": name, "prop_value": g.props[at][name]})
		}
	}
}

// still tells whether the object of kept properties is there: a pool, or a snapshot.
func (g *giving) still(at string) bool {
	parts := strings.Split(strings.TrimPrefix(at, "/"), "/")
	switch {
	case len(parts) < 3:
		return false
	case parts[0] == "STOR_POOLS":
		_, ok := g.w.Pools.Get(parts[1], parts[2])
		return ok
	case strings.HasPrefix(parts[0], "SNAP_DFNS"):
		_, ok := g.w.Snapshots.Get(parts[1], parts[2])
		return ok
	case len(parts) < 4:
		return false
	}
	_, ok := g.w.Snapshots.Get(parts[2], parts[3])
	return ok
}

// rights lets everybody use what is new, as LINSTOR does, and forgets those of what is gone.
func (g *giving) rights() {
	present := make(map[string]bool, len(g.paths))
	for _, path := range g.paths {
		present[path] = true
	}
	for i, t := range g.was.tables {
		if t.Name != "SEC_OBJECT_PROTECTION" && t.Name != "SEC_ACL_MAP" {
			continue
		}
		known, kept := map[string]bool{}, t.Data[:0:0]
		for _, r := range t.Data {
			path := fmt.Sprint(r["object_path"])
			if strings.HasPrefix(path, "/sys/") || present[path] {
				kept, known[path] = append(kept, r), true
			}
		}
		for _, path := range g.paths {
			if known[path] {
				continue
			}
			r := row{"object_path": path, "role_name": "PUBLIC", "access_type": fullAccess}
			if t.Name == "SEC_OBJECT_PROTECTION" {
				r = row{"object_path": path, "creator_identity_name": "PUBLIC", "owner_role_name": "PUBLIC", "security_type_name": "PUBLIC"}
			}
			kept = append(kept, r)
		}
		g.was.tables[i].Data = kept
	}
}

// fullAccess is LINSTOR's right to do everything with an object.
const fullAccess = 15
