package desired

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// origin names the object that a property comes from, such as "RD (web)", for comments in DRBD's
// resource file.
func origin(l *prop.Level) string {
	volume := l.Name + "/" + strconv.Itoa(l.Volume)
	switch l.Class {
	case prop.Volume:
		return "V (" + volume + " on " + l.Node + ")"
	case prop.VolumeDefinition:
		return "VD (" + volume + ")"
	case prop.VolumeGroup:
		return "VG (" + volume + ")"
	case prop.Resource:
		return "R (" + l.Name + " on " + l.Node + ")"
	case prop.ResourceDefinition:
		return "RD (" + l.Name + ")"
	case prop.ResourceGroup:
		return "RG (" + l.Name + ")"
	case prop.Node:
		return "N (" + l.Name + ")"
	case prop.ResourceConnection:
		return "RC (" + l.Name + ")"
	case prop.NodeConnection:
		return "NC (" + l.Name + ")"
	}
	return "C"
}

// options returns the effective DRBD options of a namespace, sorted by name. If classes are given, it
// omits options whose effective value comes from another class: those belong in an outer section of the
// resource file.
func options(namespace string, levels []prop.Level, classes ...prop.Class) []link.DRBDOption {
	values := prop.Merge([]string{namespace}, levels...)
	if values == nil {
		return nil
	}
	var out []link.DRBDOption
	for _, key := range slices.Sorted(maps.Keys(values)) {
		e, _ := prop.Resolve(key, levels...)
		if len(classes) > 0 && !slices.Contains(classes, e.Class) {
			continue
		}
		o := link.DRBDOption{Name: key[len(namespace):], Value: e.Value}
		for _, f := range e.Overridden {
			if f.Value != e.Value {
				o.Overrides = append(o.Overrides, link.DRBDOverride{Value: f.Value, From: origin(&f.Level)})
			}
		}
		out = append(out, o)
	}
	return out
}

func compareNames(a, b string) int { return strings.Compare(model.Key(a), model.Key(b)) }

// scope holds the data that the instructions of all replicas of a definition share.
type scope struct {
	w *model.World
	d *model.Definition
	// shared holds the properties that apply to all replicas.
	shared []prop.Level
}

func newScope(w *model.World, d *model.Definition) *scope {
	return &scope{w: w, d: d, shared: w.Scope(d).DefinitionOptions()}
}

// replica is a replica with its node and the properties that it inherits.
type replica struct {
	r     *model.Resource
	node  *model.Node
	props *prop.Scope
}

func (s *scope) replica(r *model.Resource) *replica {
	node, _ := s.w.Nodes.Get(r.Node)
	return &replica{r: r, node: node, props: s.w.ReplicaScope(s.d, r)}
}

// volumeScope returns the properties that one volume of a replica inherits.
func (s *scope) volumeScope(m *replica, vd *model.VolumeDefinition) prop.Scope {
	in := *m.props
	s.w.AddVolumeDefinition(&in, vd)
	if v, ok := m.r.Volume(vd.Number); ok {
		s.w.ExtendScopeToVolume(&in, &v)
	}
	return in
}

// volumeOptions returns the disk options that are specific to the replica's volumes.
func (s *scope) volumeOptions(m *replica) map[int][]link.DRBDOption {
	if membership.IsFullyDiskless(m.r) {
		return nil
	}
	var out map[int][]link.DRBDOption
	for _, v := range m.r.Volumes {
		vd, ok := s.d.Volume(v.Number)
		if !ok {
			continue
		}
		in := s.volumeScope(m, &vd)
		opts := options("DrbdOptions/Disk/", in.DiskOptions(), prop.Volume, prop.Resource, prop.VolumeDefinition,
			prop.VolumeGroup, prop.Node)
		if opts != nil {
			if out == nil {
				out = map[int][]link.DRBDOption{}
			}
			out[v.Number] = opts
		}
	}
	return out
}

// setSections fills in the resource-level sections of the DRBD configuration.
func (s *scope) setSections(out *link.DRBD, m *replica) {
	out.Handlers = options("DrbdOptions/Handlers/", s.shared)
	out.Options = s.allowAutoPromoteForMkfs(options("DrbdOptions/Resource/", m.props.ResourceOptions()))
	out.Net = s.net()
	out.Disk = options("DrbdOptions/Disk/", s.shared)
	out.Proxy = s.proxy()
}

// allowAutoPromoteForMkfs removes the auto-promote option while a file system still has to be created,
// because mkfs opens the device without promoting it first.
func (s *scope) allowAutoPromoteForMkfs(in []link.DRBDOption) []link.DRBDOption {
	const auto = "auto-promote"
	if !slices.ContainsFunc(in, func(o link.DRBDOption) bool { return o.Name == auto }) {
		return in
	}
	for r := range s.w.Resources.Under(s.d.Name) {
		if NeedsFormat(s.w, r) {
			return slices.DeleteFunc(slices.Clone(in), func(o link.DRBDOption) bool { return o.Name == auto })
		}
	}
	return in
}

// net returns the net options, including those derived from other settings unless the user has set them.
func (s *scope) net() []link.DRBDOption {
	const verify, transport = "verify-alg", "transport"
	out := options("DrbdOptions/Net/", s.shared)
	has := func(name string) bool {
		return slices.ContainsFunc(out, func(o link.DRBDOption) bool { return o.Name == name })
	}
	disabled, _ := prop.Get("DrbdOptions/auto-verify-algo-disable", s.shared...)
	v, ok := prop.Get("DrbdOptions/auto-verify-alg", s.shared...)
	autoVerify := ok && v != "" && !prop.IsTrue(disabled)
	if autoVerify && !has(verify) {
		out = append(out, link.DRBDOption{Name: verify, Value: v})
	}
	switch strings.ToUpper(s.d.DRBD.Transport) {
	case "RDMA", "ROCE":
		if !has(transport) {
			out = append(out, link.DRBDOption{Name: transport, Value: "rdma"})
		}
	}
	return out
}

// proxy returns the DRBD Proxy settings, or nil if there are none.
func (s *scope) proxy() *link.DRBDProxy {
	p := link.DRBDProxy{Options: options("DrbdOptions/Proxy/", s.shared)}
	if kind, ok := prop.Get("DrbdProxy/CompressionType", s.shared...); ok && kind != "none" {
		p.Compression = kind
		p.CompressionOptions = options("DrbdOptions/ProxyCompression/", s.shared)
	}
	if p.Options == nil && p.Compression == "" {
		return nil
	}
	return &p
}
