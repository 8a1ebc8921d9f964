// Package gatewayconf turns targets into configuration files for the nodes' promoters: which
// agents export a resource by iSCSI, NVMe/TCP or NFS, and in which order.
//
// Files, names and identities are those of LINSTOR Gateway, so that clients notice nothing
// when one takes over from the other. Invariant: what clients recognise a volume by follows
// from what never changes.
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

// PrivateKiB is the size of volume 0, which keeps what a server has to know after a move.
const PrivateKiB = 64 << 10

// PrivateFileSystem is what volume 0 is formatted with.
const PrivateFileSystem = "ext4"

// privateFolder has the mount points of the volumes 0, exportFolder those of NFS exports.
const (
	privateFolder = "/srv/ha/internal/"
	exportFolder  = "/srv/gateway-exports/"
)

// Folder is where the files of targets are.
const Folder = "/etc/drbd-reactor.d/"

// Path is the file of a target.
func Path(t *model.Target) string {
	kind := map[model.TargetKind]string{model.TargetNVMe: "nvmeof"}[t.Kind]
	if kind == "" {
		kind = string(t.Kind)
	}
	return Folder + "linstor-gateway-" + kind + "-" + t.Definition + ".toml"
}

// device gives the path of a volume's device on every node.
type device func(number int) string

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

// File is the content of a target's file. Volumes that are not in numbers are left out:
// they are not ready to be used.
func File(t *model.Target, d *model.Definition, numbers []int) string {
	dev := func(number int) string {
		if own, _ := t.Volume(number); own.Device != "" {
			return own.Device
		}
		v, _ := d.Volume(number)
		return "/dev/drbd" + strconv.Itoa(v.Minor)
	}
	shown := *t
	shown.Volumes = slices.DeleteFunc(slices.Clone(t.Volumes), func(v model.TargetVolume) bool { return !slices.Contains(numbers, v.Number) })
	targetAs := "Requires"
	if t.Kind == model.TargetNFS {
		targetAs = "BindsTo"
	}
	var b strings.Builder
	fmt.Fprintf(&b, "\n[[promoter]]\n\n[promoter.metadata]\n%s = 1\n\n[promoter.resources.%s]\n", snippet.GatewayKey, d.Name)
	fmt.Fprintf(&b, "runner = \"systemd\"\nstop-services-on-exit = true\non-drbd-demote-failure = \"reboot-immediate\"\ntarget-as = %s\nstart = [\n", quoted(targetAs))
	for _, a := range agents(&shown, dev) {
		fmt.Fprintf(&b, "  %s,\n", quoted(a.String()))
	}
	b.WriteString("]\n")
	return Sealed(t.ID, b.String())
}

func agents(t *model.Target, dev device) []agent {
	switch t.Kind {
	case model.TargetISCSI:
		return iscsi(t, dev)
	case model.TargetNVMe:
		return nvme(t, dev)
	}
	return nfs(t, dev)
}

// Entries is the start list of a target without devices, for nodes to check before it exists.
func Entries(t *model.Target) (out []string) {
	for _, a := range agents(t, func(int) string { return "" }) {
		out = append(out, a.String())
	}
	return out
}

// perAddress makes an agent for each address of an NFS or NVMe target. The name of the first agent has
// no number, as in the files of LINSTOR Gateway.
func perAddress(t *model.Target, build func(suffix, cidr string) agent) (out []agent) {
	for i, cidr := range t.Addresses {
		out = append(out, build(strings.TrimPrefix(strconv.Itoa(i), "0"), cidr))
	}
	return out
}

// network gives the agents that close a port, add the addresses and open the port again.
func network(t *model.Target, port int) (blocks, addresses, unblocks []agent) {
	return perAddress(t, func(n, cidr string) agent { return block("portblock"+n, cidr, port) }),
		perAddress(t, func(n, cidr string) agent { return serviceIP("service_ip"+n, cidr) }),
		perAddress(t, func(n, cidr string) agent { return unblock(t, "portunblock"+n, cidr, port) })
}

// quoted is a TOML string: no character of a value ends it.
func quoted(s string) string {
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

const seal = "# Holdfast writes this file for target "

// Sealed puts a line above a file's text that tells whether somebody has changed it.
func Sealed(id, text string) string {
	return seal + id + "; change the target instead. Seal: " + Checksum(text) + "\n" + text
}

// Ours tells whether a file was written by Holdfast and has not been changed since.
func Ours(content string) bool {
	head, text, _ := strings.Cut(content, "\n")
	return strings.HasPrefix(head, seal) && strings.HasSuffix(head, " "+Checksum(text))
}

// WasOurs tells whether a file was written by Holdfast, whatever it is now.
func WasOurs(content string) bool { return strings.HasPrefix(content, seal) }

// Checksum identifies the content of a file.
func Checksum(text string) string {
	h := sha256.Sum256([]byte(text))
	return hex.EncodeToString(h[:12])
}

// address takes an address with its prefix apart; both were checked.
func address(cidr string) (ip, bits string) {
	ip, bits, _ = strings.Cut(cidr, "/")
	return ip, bits
}

// private mounts volume 0.
func private(t *model.Target, dev device) agent {
	return agent{"Filesystem", "fs_cluster_private", map[string]string{"device": dev(0), "directory": privateFolder + t.Definition, "fstype": PrivateFileSystem, "run_fsck": "no"}}
}

// block keeps clients off a port while the target moves, and unblock lets them in and wakes
// those that wait for an answer.
func block(name, cidr string, port int) agent {
	ip, _ := address(cidr)
	return agent{"portblock", name, map[string]string{"ip": ip, "portno": strconv.Itoa(port), "action": "block", "protocol": "tcp"}}
}

func unblock(t *model.Target, name, cidr string, port int) agent {
	a := block(name, cidr, port)
	a.params["action"], a.params["tickle_dir"] = "unblock", privateFolder+t.Definition
	return a
}

func serviceIP(name, cidr string) agent {
	ip, bits := address(cidr)
	return agent{"IPaddr2", name, map[string]string{"ip": ip, "cidr_netmask": bits}}
}

// portal is an address with a port.
func portal(cidr string, port int) string {
	ip, _ := address(cidr)
	a, err := netip.ParseAddr(ip)
	if err != nil {
		return ""
	}
	return netip.AddrPortFrom(a, uint16(port)).String()
}
