package drbd

// A connection that asks for TLS is never created without it. One that already exists stays as it is, with or without
// TLS and also across reboots, and is reported: the kernel cannot switch an established connection, and if each node
// switched at its next opportunity, the resource would lose its peers one by one, and then its quorum. The controller
// has both nodes block one connection at a time. A blocked connection is unblocked in the mode that it asks for.

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// tlsMode is how a connection is configured.
type tlsMode int

const (
	// tlsUnconfigured is a connection that is configured as instructed, without TLS, or not at all.
	tlsUnconfigured tlsMode = iota
	tlsEncrypted
	// tlsClearText is a connection that is older than the demand for TLS, or than its enforcement.
	tlsClearText
	// tlsBlocked is a connection whose path leads nowhere.
	tlsBlocked
)

// blockedRecord tells a blocked connection from a clear-text one, because neither has the option.
func blockedRecord(nodeID int) string {
	return fmt.Sprintf("# The connection to node ID %d %s\n", nodeID, blockedText)
}

const blockedText = "is blocked until it can use TLS."

// recordsTLS reports whether a resource file has a connection that is encrypted or blocked.
func recordsTLS(text []byte) bool {
	return bytes.Contains(text, []byte(" tls yes;")) || bytes.Contains(text, []byte(blockedText))
}

// effectiveNet returns the net options of the connection to a peer.
func (r *Resource) effectiveNet(peer Node) drbd.NetOptions {
	out := drbd.NetOptions{}
	for _, o := range slices.Concat(r.Net, r.connection(r.Local, peer.Name).Net) {
		out[o.Name] = o.Value
	}
	return out
}

// checkTLS decides the mode of each connection.
func (p *planner) checkTLS() error {
	p.tlsModes = map[int]tlsMode{}
	hasHistory := recordsTLS(p.o.File) || recordsTLS(p.o.LastApplied) || p.w.SwitchTLS != nil
	for _, n := range p.w.Resource.linkedPeers() {
		net := p.w.Resource.effectiveNet(n)
		if !net.WantsTLS() && !hasHistory {
			continue
		}
		problem := cmp.Or(net.TLSConflict(), p.w.Tools.CheckTLS())
		previous, mode := p.previousTLSMode(n, problem == ""), tlsUnconfigured
		switch {
		case p.isSwitching(n):
			mode = tlsBlocked
		case net.WantsTLS():
			mode = p.modeForTLS(n, previous, problem)
		case previous == tlsEncrypted && problem == "":
			mode = tlsEncrypted
			p.out.StillEncrypted = append(p.out.StillEncrypted, n.Name)
		}
		p.tlsModes[n.NodeID] = mode
		if (previous == tlsBlocked) != (mode == tlsBlocked) {
			p.tlsChanges = append(p.tlsChanges, n)
		}
	}
	return nil
}

// isSwitching reports whether the connection to a peer has to be blocked on the controller's request.
func (p *planner) isSwitching(peer Node) bool {
	request, s := p.w.SwitchTLS, p.o.State
	switch {
	case request == nil || request.NodeID != peer.NodeID:
		return false
	case s == nil || s.Connections[peer.NodeID].Connection != drbd.Connected:
		return true
	}
	return request.While == link.SwitchAlways || (request.While == link.SwitchWhileUnused && !s.hasPrimary())
}

// modeForTLS returns the mode of a connection that asks for TLS. problem says why the node cannot provide it.
func (p *planner) modeForTLS(peer Node, previous tlsMode, problem string) tlsMode {
	isEncrypted, isKnown := p.o.RunningTLS[peer.NodeID]
	switch {
	case previous == tlsClearText:
		p.out.ClearText = append(p.out.ClearText, peer.Name)
		return tlsClearText
	case problem == "":
		if isKnown && !isEncrypted && p.o.State.Connections[peer.NodeID].Connection == drbd.Connected {
			p.out.ClearText = append(p.out.ClearText, peer.Name)
		}
		return tlsEncrypted
	case previous == tlsEncrypted && p.o.State != nil:
		// The kernel keeps encrypting. Adjusting would reset the option, and blocking would stop a Primary.
		if !p.stop {
			p.wait("The DRBD configuration is left unchanged, because a change would turn off TLS: %s.", problem)
			p.out.Unapplied = append(p.out.Unapplied, "TLS lasts only until the resource stops: "+problem+".")
		}
		p.stop = true
		return tlsEncrypted
	}
	p.out.TLSBlocker = problem
	return tlsBlocked
}

// disconnectForTLS closes the connections that become blocked or unblocked. DRBD refuses that if a Primary needs the
// connection. It also keeps a connection from using its real path before it has the option.
func (p *planner) disconnectForTLS() error {
	if p.o.State == nil {
		return nil
	}
	for _, n := range p.tlsChanges {
		if l, ok := p.o.State.Connections[n.NodeID]; ok && l.Connection != drbd.StandAlone {
			p.requestAdjust()
			p.addCommand(provider.EffectModify, "disconnect from "+n.Name+" to switch TLS",
				"drbdsetup", "disconnect", p.w.Resource.FullName(), strconv.Itoa(n.NodeID))
		}
	}
	return nil
}

// previousTLSMode returns how the connection to a peer is configured now, or was before a reboot.
func (p *planner) previousTLSMode(peer Node, canEncrypt bool) tlsMode {
	text := p.o.LastApplied
	if !IsManaged(text) {
		text = p.o.File
	}
	net, isListed := listedNet(text, peer.Uname)
	isEncrypted, isKnown := p.o.RunningTLS[peer.NodeID]
	switch {
	case bytes.Contains(text, []byte(blockedRecord(peer.NodeID))):
		return tlsBlocked
	case isListed && net.TLSConflict() != "":
		return tlsClearText
	case isEncrypted:
		return tlsEncrypted
	case isListed && net.WantsTLS() && (canEncrypt || !isKnown):
		return tlsEncrypted
	case isListed:
		return tlsClearText
	}
	if s := p.o.State; s != nil && s.Connections[peer.NodeID].Connection != "" && !IsManaged(text) {
		return tlsClearText // the resource is being taken over
	}
	return tlsUnconfigured
}

var netOptionPattern = regexp.MustCompile(`(?m)^ +(tls|transport|load-balance-paths) "?([^";\n]*)"?;`)

// listedNet returns the options that determine the encryption of the connection to a peer, according to a resource file
// written by this package.
func listedNet(text []byte, uname string) (net drbd.NetOptions, isListed bool) {
	if !IsManaged(text) {
		return nil, false
	}
	host, _ := quote(uname)
	parts := strings.Split(string(text), "\n    connection {\n")
	i := slices.IndexFunc(parts[1:], func(c string) bool { return strings.Contains(c, " host "+host+" address ") })
	if i < 0 {
		return nil, false
	}
	net = drbd.NetOptions{}
	for _, m := range netOptionPattern.FindAllStringSubmatch(parts[0]+"\n"+parts[i+1], -1) {
		net[m[1]] = m[2]
	}
	return net, true
}

// applyTLSModes changes the connections that differ from the instruction, and returns the file's records.
func (p *planner) applyTLSModes(r *Resource) (records []byte) {
	me, off := p.localNode(), Option{Name: drbd.OptionTLS, Value: "no"}
	for _, n := range r.linkedPeers() {
		c := r.connection(me.Name, n.Name)
		c.Net = withOption(c.Net, off)
		switch p.tlsModes[n.NodeID] {
		case tlsClearText:
			r.Connections = withConnection(r.Connections, c)
		case tlsBlocked:
			r.Connections = withIsolatedConnection(r.Connections, me, n, c)
			records = append(records, blockedRecord(n.NodeID)...)
		case tlsEncrypted:
			if !p.w.Resource.effectiveNet(n).WantsTLS() {
				c.Net = withOption(c.Net, Option{Name: drbd.OptionTLS, Value: "yes"})
				r.Connections = withConnection(r.Connections, c)
			}
		case tlsUnconfigured: // as instructed
		}
	}
	if len(p.tlsModes) > 0 && p.w.Tools.CheckTLS() != "" {
		r.Net = withOption(r.Net, off) // the omission is already reported
	}
	return records
}
