package drbd

// A connection that asks for TLS is never created without it. One that already exists without it stays as it is, also
// across reboots, and is reported: the kernel cannot switch an established connection, and if each node switched at its
// next opportunity, the resource would lose its peers one by one, and then its quorum.

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// tlsMode is how a connection that asks for TLS is configured.
type tlsMode int

const (
	tlsUnconfigured tlsMode = iota
	tlsEncrypted
	// tlsClearText is a connection that is older than the demand for TLS, or than its enforcement.
	tlsClearText
	// tlsBlocked is a connection whose path leads nowhere.
	tlsBlocked
)

// blockedRecord tells a blocked connection from a clear-text one, because neither has the option.
func blockedRecord(nodeID int) string {
	return fmt.Sprintf("# The connection to node ID %d is blocked until it can use TLS.\n", nodeID)
}

// effectiveNet returns the net options of the connection to a peer.
func (r *Resource) effectiveNet(peer Node) drbd.NetOptions {
	out := drbd.NetOptions{}
	for _, o := range slices.Concat(r.Net, r.connection(r.Local, peer.Name).Net) {
		out[o.Name] = o.Value
	}
	return out
}

// checkTLS decides the mode of each connection that asks for TLS.
func (p *planner) checkTLS() error {
	p.tlsModes = map[int]tlsMode{}
	for _, n := range p.w.Resource.linkedPeers() {
		net := p.w.Resource.effectiveNet(n)
		if !net.WantsTLS() {
			continue
		}
		problem := cmp.Or(net.TLSConflict(), p.w.Tools.CheckTLS())
		previous := p.previousTLSMode(n, problem == "")
		isEncrypted, isKnown := p.o.RunningTLS[n.NodeID]
		switch {
		case previous == tlsClearText:
			p.tlsModes[n.NodeID] = tlsClearText
			p.out.ClearText = append(p.out.ClearText, n.Name)
		case problem == "":
			p.tlsModes[n.NodeID] = tlsEncrypted
			if isKnown && !isEncrypted && p.o.State.Connections[n.NodeID].Connection == drbd.Connected {
				p.out.ClearText = append(p.out.ClearText, n.Name)
			}
		case previous == tlsEncrypted && p.o.State != nil:
			// The kernel keeps encrypting. Adjusting would reset the option, and blocking would stop a Primary.
			if !p.stop {
				p.wait("The DRBD configuration is left unchanged, because a change would turn off TLS: %s.", problem)
				p.out.Unapplied = append(p.out.Unapplied, "TLS lasts only until the resource stops: "+problem+".")
			}
			p.stop = true
		default:
			p.tlsModes[n.NodeID], p.out.TLSBlocker = tlsBlocked, problem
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

// applyTLSModes changes the connections that cannot be encrypted, and returns the records for the resource file.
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
		case tlsUnconfigured, tlsEncrypted: // as instructed
		}
	}
	if len(p.tlsModes) > 0 && p.w.Tools.CheckTLS() != "" {
		r.Net = withOption(r.Net, off) // the omission is already reported
	}
	return records
}
