package drbd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// connection writes the connection section for the local node and one peer.
func (w *writer) connection(me, peer Node) {
	c := w.r.connection(me.Name, peer.Name)
	if peer.NonVoting && !w.hasTiebreakerOption() {
		// DRBD does not count the vote of a peer from which it must not read, and a client has nothing to read.
		c.Net = withOption(c.Net, Option{Name: "allow-remote-read", Value: "no"})
	}
	isSet := slices.ContainsFunc(c.PeerDevice, func(o Option) bool { return o.Name == drbd.ResyncWithoutReplication })
	if isDefault, canTurnOff := w.tools.ResyncsWithoutReplication(); isDefault && canTurnOff && !isSet {
		c.PeerDevice = withOption(c.PeerDevice, Option{Name: drbd.ResyncWithoutReplication, Value: "no"})
	}
	w.open("connection")
	w.block(drbd.SectionNet, c.Net)
	w.block(drbd.SectionPeerDevice, c.PeerDevice)
	w.peerVolumes(c)
	for _, p := range w.r.paths(me, peer) {
		inPath := len(c.Paths) > 0
		if inPath {
			w.open("path")
		}
		w.host(me, p.A, c.Proxy)
		w.host(peer, p.B, c.Proxy)
		if inPath {
			w.close()
		}
	}
	w.close()
}

// peerVolumes writes the per-volume options of a connection.
func (w *writer) peerVolumes(c Connection) {
	for _, v := range w.r.volumes() {
		lines := w.options(drbd.SectionPeerDevice, c.VolumeOptions[v.Number], true)
		if len(lines) == 0 {
			continue
		}
		w.open(fmt.Sprintf("volume %d", v.Number))
		w.open("disk")
		for _, l := range lines {
			w.line("%s", l)
		}
		w.close()
		w.close()
	}
}

func (w *writer) host(n Node, e Endpoint, proxy bool) {
	host := w.quoted("the host name of node "+n.Name, n.Uname)
	switch {
	case proxy:
		w.open(fmt.Sprintf("host %s address ipv4 127.0.0.1:%d via proxy on %s", host, e.Port, host))
		w.line("inside ipv4 127.0.0.2:%d;", e.Port)
		w.line("outside %s;", formatAddress(e.Addr, e.Port))
		w.close()
		return
	case !e.Outside.IsValid(): // written below
	case w.tools.CheckOutsideAddress() == "":
		w.line("host %s address %s via outside-address %s;",
			host, formatAddress(e.Addr, e.Port), formatAddress(e.Outside, e.Port))
		return
	default:
		w.omit(fmt.Sprintf("The outside address of node %s is omitted: %s.", n.Name, w.tools.CheckOutsideAddress()))
	}
	w.line("host %s address %s;", host, formatAddress(e.Addr, e.Port))
}

// These are the options and compression types that the proxy section accepts.
var (
	proxyOptions       = strings.Fields("memlimit read-loops sndbuf-size rcvbuf-size ping-timeout")
	compressionOptions = strings.Fields("level dict-size lc lp pb nice-len mf mode depth contexts fallback-to-zlib " +
		"numa-threshold")
	compressions = strings.Fields("zstd zlib lz4 lzma")
)

func (w *writer) proxy() {
	p := w.r.Proxy
	if p == nil || (len(p.Options) == 0 && p.Compression == "") {
		return
	}
	w.open("proxy")
	for _, o := range p.Options {
		if !slices.Contains(proxyOptions, o.Name) {
			w.skip("proxy", o, "this version of Holdfast does not know it")
			continue
		}
		w.line("%s", w.option(o, drbd.OptionInfo{}))
	}
	w.plugin(p)
	w.close()
}

func (w *writer) plugin(p *Proxy) {
	if p.Compression == "" {
		return
	}
	if !slices.Contains(compressions, p.Compression) {
		w.fail("DrbdProxy/CompressionType", "it must be zstd, zlib, lz4 or lzma")
		return
	}
	var line strings.Builder
	line.WriteString(p.Compression)
	for _, o := range p.CompressionOptions {
		if !slices.Contains(compressionOptions, o.Name) {
			w.skip("proxy", o, "this version of Holdfast does not know it")
			continue
		}
		val, why := checkUnquoted(o.Value)
		if why != "" {
			w.fail(o.Name, why)
		}
		line.WriteString(" " + o.Name + " " + val)
	}
	w.open("plugin")
	w.line("%s;", line.String())
	w.close()
}
