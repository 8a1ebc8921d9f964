// Package gatewayconf generates the promoter configuration files for gateway targets. A file lists the
// resource agents that export a resource over iSCSI, NVMe/TCP or NFS, in start order.
//
// Files, names and identifiers match those of LINSTOR Gateway, so clients do not notice when a target moves
// between the two. The identifiers by which clients recognize a volume are derived only from values that
// never change.
//
// The package is pure.
package gatewayconf

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

// PrivateVolumeKiB is the size of volume 0, which holds the state that a server needs after a failover.
const PrivateVolumeKiB = 64 << 10

// PrivateFileSystem is the file system of volume 0.
const PrivateFileSystem = "ext4"

// privateDir contains the mount point of each target's volume 0. exportDir contains the mount points of NFS
// exports.
const (
	privateDir = "/srv/ha/internal/"
	exportDir  = "/srv/gateway-exports/"
)

// Dir is the directory that contains the files of targets.
const Dir = "/etc/drbd-reactor.d/"

// Path returns the path of a target's file.
func Path(t *model.Target) string {
	kind := map[model.TargetKind]string{model.TargetNVMe: "nvmeof"}[t.Kind]
	if kind == "" {
		kind = string(t.Kind)
	}
	return Dir + "linstor-gateway-" + kind + "-" + t.Definition + ".toml"
}

// devicePathFunc returns the device path of a volume, which is the same on every node.
type devicePathFunc func(number int) string

// agent is one entry of the start list.
type agent struct {
	kind, name string
	params     map[string]string
}

func (a agent) String() string {
	words := []string{"ocf:heartbeat:" + a.kind, a.name}
	for _, k := range slices.Sorted(maps.Keys(a.params)) {
		words = append(words, k+"="+a.params[k])
	}
	return snippet.Join(words...)
}

// FileContent returns the content of a target's file. Volumes that are not listed in numbers are not ready
// and are omitted.
func FileContent(t *model.Target, d *model.Definition, numbers []int) string {
	dev := func(number int) string {
		if tv, _ := t.Volume(number); tv.Device != "" {
			return tv.Device
		}
		v, _ := d.Volume(number)
		return "/dev/drbd" + strconv.Itoa(v.Minor)
	}
	served := *t
	served.Volumes = slices.DeleteFunc(slices.Clone(t.Volumes), func(v model.TargetVolume) bool {
		return !slices.Contains(numbers, v.Number)
	})
	targetAs := "Requires"
	if t.Kind == model.TargetNFS {
		targetAs = "BindsTo"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\n[[promoter]]\n\n[promoter.metadata]\n%s = 1\n\n[promoter.resources.%s]\n",
		snippet.GatewayKey, d.Name)
	fmt.Fprintf(&b, "runner = \"systemd\"\nstop-services-on-exit = true\n"+
		"on-drbd-demote-failure = \"reboot-immediate\"\ntarget-as = %s\nstart = [\n", quoteTOML(targetAs))
	for _, a := range agents(&served, dev) {
		fmt.Fprintf(&b, "  %s,\n", quoteTOML(a.String()))
	}
	b.WriteString("]\n")
	return WithChecksumHeader(t.ID, b.String())
}

func agents(t *model.Target, dev devicePathFunc) []agent {
	switch t.Kind {
	case model.TargetISCSI:
		return iscsiAgents(t, dev)
	case model.TargetNVMe:
		return nvmeAgents(t, dev)
	}
	return nfsAgents(t, dev)
}

// StartEntries returns the start list of a target without device paths, so that nodes can validate it before the
// target exists.
func StartEntries(t *model.Target) (out []string) {
	for _, a := range agents(t, func(int) string { return "" }) {
		out = append(out, a.String())
	}
	return out
}

// perAddress builds an agent for each address of an NFS or NVMe target. The name of the first agent has no
// number, as in the files of LINSTOR Gateway.
func perAddress(t *model.Target, build func(suffix, cidr string) agent) (out []agent) {
	for i, cidr := range t.Addresses {
		out = append(out, build(strings.TrimPrefix(strconv.Itoa(i), "0"), cidr))
	}
	return out
}

// networkAgents returns the agents that block a port, add the addresses and unblock the port.
func networkAgents(t *model.Target, port int) (blocks, addresses, unblocks []agent) {
	return perAddress(t, func(n, cidr string) agent { return portBlockAgent("portblock"+n, cidr, port) }),
		perAddress(t, func(n, cidr string) agent { return serviceIPAgent("service_ip"+n, cidr) }),
		perAddress(t, func(n, cidr string) agent { return portUnblockAgent(t, "portunblock"+n, cidr, port) })
}

// quoteTOML returns s as a TOML string, with every character escaped that could terminate it.
func quoteTOML(s string) string {
	var b strings.Builder
	b.WriteByte('"')
	for _, r := range s {
		switch {
		case r == '"' || r == '\\':
			b.WriteByte('\\')
			b.WriteRune(r)
		case r < ' ' || r == 0x7f:
			fmt.Fprintf(&b, "\\u%04X", r)
		default:
			b.WriteRune(r)
		}
	}
	b.WriteByte('"')
	return b.String()
}

const headerPrefix = "# Holdfast writes this file for target "

// WithChecksumHeader prepends a header with a checksum to the text of a file, so that manual changes can be
// detected.
func WithChecksumHeader(id, text string) string {
	return headerPrefix + id + "; change the target instead. Seal: " + Checksum(text) + "\n" + text
}

// IsUnmodified reports whether a file was written by Holdfast and has not been changed since.
func IsUnmodified(content string) bool {
	head, text, _ := strings.Cut(content, "\n")
	return strings.HasPrefix(head, headerPrefix) && strings.HasSuffix(head, " "+Checksum(text))
}

// IsGenerated reports whether a file was written by Holdfast, even if it has been changed since.
func IsGenerated(content string) bool { return strings.HasPrefix(content, headerPrefix) }

// Checksum returns a hash that identifies the content of a file.
func Checksum(text string) string {
	h := sha256.Sum256([]byte(text))
	return hex.EncodeToString(h[:12])
}

// splitCIDR splits a validated CIDR address into the IP address and the prefix length.
func splitCIDR(cidr string) (ip, bits string) {
	ip, bits, _ = strings.Cut(cidr, "/")
	return ip, bits
}

// stateVolumeMountAgent returns the agent that mounts volume 0.
func stateVolumeMountAgent(t *model.Target, dev devicePathFunc) agent {
	return agent{"Filesystem", "fs_cluster_private", map[string]string{
		"device":    dev(0),
		"directory": privateDir + t.Definition,
		"fstype":    PrivateFileSystem,
		"run_fsck":  "no",
	}}
}

// portBlockAgent returns the agent that blocks a port during a failover. Its counterpart, portUnblockAgent, opens the
// port and sends TCP tickle ACKs, so that waiting clients reconnect.
func portBlockAgent(name, cidr string, port int) agent {
	ip, _ := splitCIDR(cidr)
	return agent{"portblock", name, map[string]string{
		"ip":       ip,
		"portno":   strconv.Itoa(port),
		"action":   "block",
		"protocol": "tcp",
	}}
}

func portUnblockAgent(t *model.Target, name, cidr string, port int) agent {
	a := portBlockAgent(name, cidr, port)
	a.params["action"], a.params["tickle_dir"] = "unblock", privateDir+t.Definition
	return a
}

func serviceIPAgent(name, cidr string) agent {
	ip, bits := splitCIDR(cidr)
	return agent{"IPaddr2", name, map[string]string{"ip": ip, "cidr_netmask": bits}}
}

// portal returns the address of cidr combined with a port.
func portal(cidr string, port int) string {
	ip, _ := splitCIDR(cidr)
	a, err := netip.ParseAddr(ip)
	if err != nil {
		return ""
	}
	return netip.AddrPortFrom(a, uint16(port)).String()
}
