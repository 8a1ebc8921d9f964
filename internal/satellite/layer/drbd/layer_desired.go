package drbd

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// memberOf finds the local node by its host name, as the DRBD tools do.
func memberOf(r *link.Resource, uname string) (link.DRBDNode, bool) {
	if r.DRBD == nil {
		return link.DRBDNode{}, false
	}
	i := slices.IndexFunc(r.DRBD.Nodes, func(n link.DRBDNode) bool { return n.Uname == uname })
	if i < 0 {
		return link.DRBDNode{}, false
	}
	return r.DRBD.Nodes[i], true
}

// remainingVolumes returns the DRBD volumes that are not being deleted.
func remainingVolumes(r *link.Resource) []link.DRBDVolume {
	if r.DRBD == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(r.DRBD.Volumes), func(v link.DRBDVolume) bool {
		return slices.ContainsFunc(r.Volumes, func(o link.Volume) bool { return o.Number == v.Number && o.Delete })
	})
}

// buildDesiredState converts the instruction into the planner's input.
func buildDesiredState(in layer.Input, scanned *scanResult, found *probeResult, down bool) (DesiredState, error) {
	r, d := in.Resource, in.Resource.DRBD
	if d == nil && down && in.EntireResource {
		// Taking down needs only the name and the resource file, so a replica without stored DRBD settings
		// can still be deleted and recreated.
		return DesiredState{Tools: scanned.tools, Dir: resourceDir, Down: true, Resource: Resource{Name: r.Name}}, nil
	}
	if d == nil {
		return DesiredState{}, missingSettingsError(r).Because("no node ID or TCP port is stored for this replica")
	}
	w := DesiredState{
		Tools:         scanned.tools,
		Header:        Header{Program: "Holdfast"},
		Dir:           resourceDir,
		Down:          down,
		SkipDisk:      d.SkipDisk,
		AwaitPeers:    d.AwaitPeers,
		IsBehind:      d.IsBehind,
		Reconnect:     d.Reconnect,
		Discard:       d.Discard,
		CancelDiscard: d.CancelDiscard,
		SwitchTLS:     d.SwitchTLS,
		IsOvertaken:   d.IsOvertaken,
		Arbitration:   d.Arbitration,
		Isolate:       d.Isolate,
		Readmit:       d.Readmit,
		Restart:       d.Restart != 0,
		ForceUpToDate: d.MarkUpToDate,
		Meta:          map[int]DesiredMetadata{},
		Resource:      convertSettings(r.Name, d),
	}
	w.Resource.Handlers, w.HandlerWarnings = filterHandlers(convertOptions(d.Handlers), scanned.handlers)
	me, member := memberOf(r, scanned.uname)
	w.MayKeepDisk, w.KeepingDisks = d.MayKeepDisk, len(in.Goals) > 0
	for _, n := range d.Nodes {
		if w.KeepingDisks && n.Name == me.Name {
			n.Diskless, n.Client, me.Diskless = false, false, false
		}
		w.Resource.Nodes = append(w.Resource.Nodes, convertNode(n))
	}
	if down {
		return w, nil
	}
	if !member {
		return DesiredState{}, notMemberError(r, scanned.uname)
	}
	w.Resource.Local = me.Name
	w.PendingVolumes = pendingVolumes(in, me, scanned, found)
	for _, v := range remainingVolumes(r) {
		if slices.Contains(w.PendingVolumes, v.Number) {
			continue
		}
		w.Resource.Volumes = append(w.Resource.Volumes, buildVolume(in, v, me, found))
		meta, err := buildDesiredMetadata(withExpectedStart(in, v), in.MayCreate[v.Number])
		if err != nil {
			return DesiredState{}, err
		}
		w.Meta[v.Number] = meta
	}
	w.Resource.extendPromotionTimeout()
	w.Resource.preventOpening(r, scanned.states[r.Name], found.stopTimeLeft == 0)
	return w, nil
}

// convertSettings returns a resource without its nodes, volumes and handlers.
func convertSettings(name string, d *link.DRBD) Resource {
	return Resource{
		Name:        name,
		Secret:      d.Secret,
		Options:     convertOptions(d.Options),
		Net:         convertOptions(d.Net),
		Disk:        convertOptions(d.Disk),
		Connections: convertConnections(d.Connections),
		Proxy:       convertProxy(d.Proxy),

		MaxConnectionPingTimeoutTenths: d.MaxConnectionPingTimeoutTenths,
	}
}

// pendingVolumes returns the volumes that are being added to a running resource and whose disks have not been
// created yet. If such a volume were configured without its disk, a Primary would expose a volume without
// data, and DRBD would not let any peer mark its disk UpToDate. A new volume is also pending while another
// disk has a failure that the controller has not recorded, because the new disk would not be attached either.
func pendingVolumes(in layer.Input, me link.DRBDNode, scanned *scanResult, found *probeResult) []int {
	if me.Diskless || found.file == nil {
		return nil
	}
	var out []int
	unrecordedFailure := len(found.failedDisks) > 0 && !in.Resource.DRBD.SkipDisk
	remaining := remainingVolumes(in.Resource)
	for _, v := range remaining {
		dev := in.Lower[v.Number]
		_, running := scanned.states[in.Resource.Name].Devices[v.Number]
		isNew := in.MayCreate[v.Number] && !running
		cannotAttach := unrecordedFailure || (!dev.Present && !dev.Planned)
		if isNew && cannotAttach && !listsDisk(found.file, me.Uname, v.Number) {
			out = append(out, v.Number)
		}
	}
	if len(out) == len(remaining) {
		return nil // No volume of the resource is up yet.
	}
	return out
}

func notMemberError(r *link.Resource, uname string) error {
	names := []string{}
	for _, n := range r.DRBD.Nodes {
		names = append(names, n.Uname)
	}
	return apierror.New(v1.FailInvalidConfig, "This host is not a member of DRBD resource '%s'.", r.Name).
		Because("its host name (uname -n) is '%s', but the members are %s", uname, strings.Join(names, ", ")).
		Fix("Restore the previous host name. If the host was renamed on purpose, "+
			"reconnect the node so that the controller learns the new name.").Ref("RscDfn", r.Name)
}

// missingSettingsError returns the error for a replica that has DRBD in its layer stack but no stored DRBD
// settings.
func missingSettingsError(r *link.Resource) *apierror.Error {
	return apierror.New(v1.FailImplementationError, "Cannot start DRBD for resource '%s'.", r.Name).
		Fix("If 'resource list -r %s' shows another replica that is UpToDate, "+
			"run 'resource delete' and then 'resource create' for this node. "+
			"The replica then gets new DRBD settings and syncs its data from the other replica. Otherwise, "+
			"restore the controller's database from a backup ('holdfast-controller db import'), because only the "+
			"original settings match the data. Nothing was changed on the node.", r.Name).Ref("RscDfn", r.Name)
}

// placeholderPrefix starts the placeholder path of a device whose real path the lower layer has not reported
// yet.
const placeholderPrefix = "/dev/storage-of/"

// buildVolume takes the paths of a volume from its lower devices. If a device is missing, it uses the path in
// the existing resource file, so that the file does not change.
func buildVolume(in layer.Input, v link.DRBDVolume, me link.DRBDNode, found *probeResult) Volume {
	out := Volume{Number: v.Number, Minor: v.Minor, SizeKiB: v.ExactKiB}
	out.OmitLocalDisk = len(in.Goals) > 0 && in.Goals[v.Number] != layer.GoalKeepDisk
	if out.OmitLocalDisk ||
		me.Diskless {
		return out
	}
	dev := in.Lower[v.Number]
	disk, meta := listedPaths(found.file, me.Uname, v.Number)
	placeholder := fmt.Sprintf("%s%s/%d", placeholderPrefix, in.Resource.Name, v.Number)
	out.BackingPath = firstNonEmpty(dev.Path, disk, placeholder)
	if v.ExternalMeta {
		out.MetaPath = firstNonEmpty(dev.Parts[metaSuffix].Path, meta, placeholder+metaSuffix)
	}
	return out
}

func firstNonEmpty(values ...string) string {
	i := slices.IndexFunc(values, func(s string) bool { return s != "" })
	return values[i]
}

// withExpectedStart lets a preview assume that new encrypted replicas turn out to read the same.
func withExpectedStart(in layer.Input, v link.DRBDVolume) link.DRBDVolume {
	isCompared := func(o link.Volume) bool { return o.Number == v.Number && o.LUKS != nil && o.LUKS.ReportBlank }
	if in.Preview && slices.ContainsFunc(in.Volumes, isCompared) {
		v.Start = string(drbd.StartSkip)
	}
	return v
}

func buildDesiredMetadata(v link.DRBDVolume, mayCreate bool) (DesiredMetadata, error) {
	m := DesiredMetadata{Layout: drbd.LayoutOf(v), Grow: v.Grow, Initialize: drbd.Start(v.Initialize),
		IsAdding: v.Adding, HasDay0Bitmap: v.Day0Bitmap}
	if day0, err := drbd.ParseUUID(v.Day0); err == nil {
		m.Day0BitmapUUID = drbd.Day0BitmapUUID(day0)
	}
	if !mayCreate {
		return m, nil
	}
	c := &CreateGrant{Start: drbd.Start(v.Start), Reinitialize: v.Reinitialize, KeepsData: v.KeepsData,
		OldMetadata: v.OldMetadata, Day0Bitmap: v.Day0Bitmap}
	switch c.Start {
	case drbd.StartWinner, drbd.StartSkip, drbd.StartFull: // valid
	default:
		return m, apierror.New(v1.FailImplementationError, "Volume %d has the unknown initial sync mode '%s'.",
			v.Number, v.Start)
	}
	for text, to := range map[*string]*drbd.UUID{&v.Day0: &c.Day0, &v.Random: &c.Random} {
		if *text == "" {
			continue
		}
		u, err := drbd.ParseUUID(*text)
		if err != nil {
			return m, fmt.Errorf("volume %d: %w", v.Number, err)
		}
		*to = u
	}
	m.Create = c
	return m, nil
}

// parseAddr returns the zero Addr if s cannot be parsed. Resource.Check reports that later.
func parseAddr(s string) netip.Addr {
	a, err := netip.ParseAddr(s)
	if err != nil {
		return netip.Addr{}
	}
	return a
}

func endpointOf(address string, port int, outside string) Endpoint {
	e := Endpoint{Addr: parseAddr(address), Outside: parseAddr(outside)}
	if port > 0 && port <= math.MaxUint16 {
		e.Port = uint16(port)
	}
	return e
}

func convertNode(n link.DRBDNode) Node {
	out := Node{Name: n.Name, Uname: n.Uname, NodeID: n.NodeID, Diskless: n.Diskless, NonVoting: n.Client,
		Endpoint: endpointOf(n.Address, n.Port, n.OutsideAddress), VolumeOptions: map[int][]Option{}}
	for nr, opts := range n.VolumeOptions {
		out.VolumeOptions[nr] = convertOptions(opts)
	}
	return out
}

func convertOptions(in []link.DRBDOption) []Option {
	var out []Option
	for _, o := range in {
		next := Option{Name: o.Name, Value: o.Value}
		for _, other := range o.Overrides {
			next.Overrides = append(next.Overrides, Override(other))
		}
		out = append(out, next)
	}
	return out
}

func convertConnections(in []link.DRBDConnection) []Connection {
	var out []Connection
	for _, c := range in {
		next := Connection{
			A:          c.A,
			B:          c.B,
			Net:        convertOptions(c.Net),
			PeerDevice: convertOptions(c.PeerDevice),
			Proxy:      c.Proxy,
		}
		for nr, opts := range c.Volumes {
			if next.VolumeOptions == nil {
				next.VolumeOptions = map[int][]Option{}
			}
			next.VolumeOptions[nr] = convertOptions(opts)
		}
		for _, p := range c.Paths {
			next.Paths = append(next.Paths, Path{
				Name: p.Name,
				A:    endpointOf(p.AddressA, p.PortA, p.OutsideA),
				B:    endpointOf(p.AddressB, p.PortB, p.OutsideB),
			})
		}
		out = append(out, next)
	}
	return out
}

func convertProxy(p *link.DRBDProxy) *Proxy {
	if p == nil {
		return nil
	}
	return &Proxy{
		Options:            convertOptions(p.Options),
		Compression:        p.Compression,
		CompressionOptions: convertOptions(p.CompressionOptions),
	}
}

// listedPaths returns the disk and metadata paths that a resource file written by this package lists for a
// host's volume. They are empty if the file lists none.
func listedPaths(text []byte, uname string, number int) (disk, meta string) {
	if !listsDisk(text, uname, number) {
		return "", ""
	}
	host, _ := quote(uname)
	_, member, _ := strings.Cut(string(text), "\n    on "+host+" {\n")
	_, block, _ := strings.Cut("\n"+member, fmt.Sprintf("\n        volume %d {\n", number))
	block, _, _ = strings.Cut(block, "\n        }\n")
	for line := range strings.Lines(block) {
		line = strings.TrimSuffix(strings.TrimSpace(line), ";")
		for key, to := range map[string]*string{"disk ": &disk, "meta-disk ": &meta} {
			if val, ok := strings.CutPrefix(line, key+`"`); ok && *to == "" {
				*to = strings.NewReplacer(`\\`, `\`, `\"`, `"`).Replace(strings.TrimSuffix(val, `"`))
			}
		}
	}
	return disk, meta
}
