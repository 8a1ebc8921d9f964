package netoptions

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	diskNamespace       = "DrbdOptions/Disk/"
	peerDeviceNamespace = "DrbdOptions/PeerDevice/"
)

// gap is a setting that a node cannot apply. peer is set if it belongs to one connection.
type gap struct {
	node, peer  string
	key, value  string
	reason, fix string
	// preventsConnection is set if the replica does not just run without the setting.
	preventsConnection bool
}

func (g gap) refusal(d *model.Definition) error {
	return apierror.New(v1.FailInvalidProp, "Node '%s' cannot apply %s to resource '%s'.", g.node, g.key, d.Name).
		Because("%s", g.reason).Fix("%s", g.fix).Ref("RscDfn", d.Name).Ref("Node", g.node)
}

// toolsOf returns the tools that a node has last reported.
func toolsOf(w *model.World, node string) (t drbd.Tools, isKnown bool) {
	if st, ok := w.NodeStatus.Get(node); ok && st.Host != nil {
		t = drbd.ToolsOf(st.Host.Versions)
	}
	return t, t.Utils.Known()
}

func gapsOf(w *model.World, d *model.Definition, r *model.Resource) []gap {
	s := desired.Settings(w, d, r)
	dropAutomaticOptions(s, d, d)
	return findGaps(w, s)
}

// dropAutomaticOptions removes the options that a rule may have set on the volume definitions of d. Rules run after
// this check, so a value that differs from the one in old is a user's.
func dropAutomaticOptions(s *link.DRBD, d, old *model.Definition) {
	for number, options := range s.Nodes[0].VolumeOptions {
		vd, _ := d.Volume(number)
		previous, existed := old.Volume(number)
		s.Nodes[0].VolumeOptions[number] = slices.DeleteFunc(options, func(o link.DRBDOption) bool {
			key := diskNamespace + o.Name
			isUnchanged := !existed || previous.Props[key] == o.Value
			return drbd.IsAutomaticVolumeOption(o.Name) && vd.Props[key] == o.Value && isUnchanged
		})
	}
}

// gapFinder collects the gaps of one replica.
type gapFinder struct {
	node    string
	tools   drbd.Tools
	isKnown bool
	gaps    []gap
}

// findGaps returns the gaps in the result of desired.Settings. The options of a node that has not reported its tools
// are left to the alert.
func findGaps(w *model.World, s *link.DRBD) []gap {
	f := gapFinder{node: s.Nodes[0].Name}
	f.tools, f.isKnown = toolsOf(w, f.node)
	f.checkOptions("", drbd.SectionOptions, "DrbdOptions/Resource/", s.Options)
	f.checkOptions("", drbd.SectionNet, namespace, s.Net)
	f.checkOptions("", drbd.SectionDisk, diskNamespace, s.Disk)
	f.checkVolumeOptions("", drbd.SectionDisk, diskNamespace, s.Nodes[0].VolumeOptions)
	for i, c := range s.Connections {
		peer := s.Nodes[i+1]
		f.checkOptions(peer.Name, drbd.SectionNet, namespace, c.Net)
		f.checkOptions(peer.Name, drbd.SectionPeerDevice, peerDeviceNamespace, c.PeerDevice)
		f.checkVolumeOptions(peer.Name, drbd.SectionPeerDevice, peerDeviceNamespace, c.Volumes)
		if net := effectiveNet(s, c); net.WantsTLS() && net.TLSConflict() != "" {
			f.gaps = append(f.gaps, gap{node: f.node, peer: peer.Name, key: keyTLS, reason: net.TLSConflict(),
				fix: "Use either TLS or the other setting.", preventsConnection: true})
		}
		if c.Proxy {
			f.checkProxy(w, peer.Name)
		} else if c.Paths == nil && s.Nodes[0].OutsideAddress+peer.OutsideAddress != "" {
			f.add(gap{peer: peer.Name, key: desired.KeyOutsideAddress, reason: f.tools.CheckOutsideAddress()})
		}
	}
	return f.gaps
}

// add records a gap that newer tools would close, if it has a reason.
func (f *gapFinder) add(g gap) {
	if g.reason == "" || !f.isKnown {
		return
	}
	g.node = f.node
	g.fix = fmt.Sprintf("Upgrade DRBD on the node and run 'node reconnect %s', or do without the property.", f.node)
	f.gaps = append(f.gaps, g)
}

func (f *gapFinder) checkOptions(peer string, s drbd.Section, namespace string, options []link.DRBDOption) {
	for _, o := range options {
		info, problem := f.tools.CheckOption(s, o.Name, o.Value)
		g := gap{peer: peer, key: namespace + o.Name, value: o.Value, reason: problem}
		g.preventsConnection = g.key == keyTLS
		if drbd.IsReservedOption(o.Name) {
			g.node, g.fix = f.node, "Do without the property."
			f.gaps = append(f.gaps, g)
		} else if !info.IsImplied(o.Value) {
			f.add(g)
		}
	}
}

func (f *gapFinder) checkVolumeOptions(peer string, s drbd.Section, namespace string, all map[int][]link.DRBDOption) {
	for _, number := range slices.Sorted(maps.Keys(all)) {
		f.checkOptions(peer, s, namespace, all[number])
	}
}

// checkProxy requires both ends to have reported a proxy.
func (f *gapFinder) checkProxy(w *model.World, peer string) {
	for _, ends := range [][2]string{{f.node, peer}, {peer, f.node}} {
		if t, _ := toolsOf(w, ends[0]); !t.HasProxy {
			f.gaps = append(f.gaps, gap{node: ends[0], peer: peer, key: "DRBD Proxy", preventsConnection: true,
				reason: "the node has not reported that DRBD Proxy is installed",
				fix: fmt.Sprintf("Install it and run 'node reconnect %s', or connect to '%s' directly, without "+
					"'drbd-proxy enable' and the property %s.", ends[0], ends[1], desired.KeyProxy)})
		}
	}
}
