package gateway

import (
	"cmp"
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// Shapes of what a user writes. Agents put these words into command lines of their own, so
// nothing passes that a shell or a tool could take for something else.
var (
	// The part behind the colon becomes the name of the resource.
	iqnShape = regexp.MustCompile(`^iqn\.[0-9]{4}-[01][0-9](?:\.[a-z0-9-]+)+:([a-z][a-z0-9-]+)$`)
	nqnShape = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.-]*:nvme:([A-Za-z][A-Za-z0-9_-]+)$`)
	// Initiators have names of more kinds.
	initiatorShape = regexp.MustCompile(`^(iqn|eui|naa)\.[A-Za-z0-9][A-Za-z0-9.:-]*$`)
	secretShape    = regexp.MustCompile(`^[A-Za-z0-9._:@%+=,/^][A-Za-z0-9._:@%+=,/^-]*$`)
	pathShape      = regexp.MustCompile(`^/?(?:[A-Za-z0-9_][A-Za-z0-9_.-]*/?)*$`)
)

func invalid(field, why, fix string, args ...any) error {
	return apierror.New(v1.FailInvalidRequest, "The target cannot be like this.").Because("field '%s': %s", field, why).Fix(fix, args...).WithStatus(400)
}

// identify gives a target's name, and that of its resource.
func (p protocol) identify(in *v1.GatewayTarget) (id, resource string, err error) {
	switch p.kind {
	case model.TargetISCSI:
		id = in.IQN
		if m := iqnShape.FindStringSubmatch(id); m != nil {
			resource = m[1]
		}
		if resource == "" || len(id) > longestName {
			return "", "", invalid("iqn", fmt.Sprintf("'%s' is no usable IQN", id), "Write it like iqn.2026-01.com.example:disk1, with lower case letters, digits and dashes.")
		}
	case model.TargetNVMe:
		id = in.NQN
		if m := nqnShape.FindStringSubmatch(id); m != nil {
			resource = m[1]
		}
		if resource == "" || len(id) > longestName {
			return "", "", invalid("nqn", fmt.Sprintf("'%s' is no usable NQN", id), "Write it as VENDOR:nvme:NAME, such as example:nvme:disk1.")
		}
	default:
		id, resource = in.Name, in.Name
	}
	if f := name.CheckResource(resource); f != nil {
		return "", "", f
	}
	return id, resource, nil
}

// fill takes over what a user may choose, and later change, and checks it.
func (p protocol) fill(w *model.World, t *model.Target, in *v1.GatewayTarget) error {
	if err := p.foreign(in); err != nil {
		return err
	}
	field, list := "service_ips", in.ServiceIPs
	if in.ServiceIP != "" && len(list) > 0 && in.ServiceIP != list[0] {
		return invalid("service_ip", "it is not the first address of service_ips", "Give only one of the two fields.")
	}
	if p.kind != model.TargetISCSI && len(list) == 0 {
		field, list = "service_ip", nil
		if in.ServiceIP != "" {
			list = []string{in.ServiceIP}
		}
	}
	if len(list) == 0 {
		return invalid(field, "it is missing", "Give an address that no host has, with the length of its prefix, such as 10.0.0.99/24.")
	}
	t.Addresses = nil
	for _, a := range list {
		ip, err := free(w, t, field, a)
		if err != nil {
			return err
		}
		if slices.Contains(t.Addresses, ip) {
			return invalid(field, "it has "+ip+" twice", "Give each address once.")
		}
		t.Addresses = append(t.Addresses, ip)
	}
	if err := ownPorts(w, t); err != nil {
		return err
	}
	if err := p.clients(t, in); err != nil {
		return err
	}
	if err := credentials(t, in); err != nil {
		return err
	}
	return p.implementation(w, t, in.Implementation)
}

// ownPorts refuses an NVMe target that could not follow its data to a node that serves a certain other target.
func ownPorts(w *model.World, t *model.Target) error {
	for _, id := range gatewayconf.PortIDs(t) {
		for _, o := range all(w) {
			if o.ID != t.ID && slices.Contains(gatewayconf.PortIDs(o.Target), id) {
				return invalid("nqn", fmt.Sprintf("it leads to the NVMe port ID %s, which the %s has", id, Inline(o.Kind, o.ID)), "Choose a different NQN.")
			}
		}
	}
	return nil
}

// Lengths in bytes that the kernel takes.
const (
	longestPath   = 255
	longestName   = 223
	longestSecret = 255
)

// credentials takes a new CHAP user and password over. What the target has already stays unchecked: it
// may come from LINSTOR Gateway.
func credentials(t *model.Target, in *v1.GatewayTarget) error {
	if in.Username == t.Username && in.Password == t.Password {
		return nil
	}
	if in.Username == "" || in.Password == "" {
		return invalid("password", "a user name and a password belong together", "Give both, or none.")
	}
	for field, text := range map[string]string{"username": in.Username, "password": in.Password} {
		switch {
		case !secretShape.MatchString(text):
			return invalid(field, "it has characters that target software misreads, or begins with a dash", "Use letters, digits and . _ : @ %% + = , / ^ -")
		case len(text) > longestSecret, strings.HasPrefix(text, "NULL"):
			return invalid(field, "the kernel would not take it", "Use at most %d characters that do not begin with NULL.", longestSecret)
		}
	}
	t.Username, t.Password = in.Username, in.Password
	return nil
}

// foreign refuses fields that belong to another protocol: they would have no effect.
func (p protocol) foreign(in *v1.GatewayTarget) error {
	iscsi, nfs := p.kind == model.TargetISCSI, p.kind == model.TargetNFS
	for _, f := range []struct {
		name  string
		given bool
		fits  bool
	}{
		{"iqn", in.IQN != "", iscsi}, {"nqn", in.NQN != "", p.kind == model.TargetNVMe}, {"name", in.Name != "", nfs},
		{"service_ip", in.ServiceIP != "", !iscsi},
		{"allowed_initiators", len(in.AllowedInitiators) > 0, iscsi}, {"allowed_ips", len(in.AllowedIPs) > 0, nfs},
		{"username", in.Username != "", iscsi}, {"password", in.Password != "", iscsi},
	} {
		if f.given && !f.fits {
			return invalid(f.name, "targets of "+string(p.kind)+" have no such field", "Leave it out.")
		}
	}
	return nil
}

// shortestPrefix is the largest network that a service address may make the node route directly.
const shortestPrefix = 8

// ofHost tells whether a host can have an address: not that of the network itself, nor its broadcast.
func ofHost(p netip.Prefix) bool {
	a := p.Addr()
	if !a.IsGlobalUnicast() && !a.IsLinkLocalUnicast() || a.Is4In6() || p.Bits() < shortestPrefix {
		return false
	}
	pointToPoint := a.BitLen()-p.Bits() <= 1
	return pointToPoint || a != p.Masked().Addr() && (a.Is6() || p.Contains(a.Next()))
}

// free checks an address that is to move with a target: it must belong to nobody else.
func free(w *model.World, t *model.Target, field, text string) (string, error) {
	prefix, err := netip.ParsePrefix(strings.TrimSpace(text))
	if err != nil || !ofHost(prefix) {
		return "", invalid(field, fmt.Sprintf("'%s' is no usable address", text), "Write an address with the length of its prefix, such as 10.0.0.99/24.")
	}
	for n := range w.Nodes.All {
		for _, i := range n.Interfaces {
			if a, err := netip.ParseAddr(i.Address); err == nil && a == prefix.Addr() {
				return "", invalid(field, fmt.Sprintf("%s is the address of node '%s'", a, n.Name), "Give an address that no host has; it moves with the target.")
			}
		}
	}
	for _, o := range all(w) {
		if o.Kind == t.Kind && o.ID == t.ID {
			continue
		}
		for _, a := range o.Addresses {
			if other, err := netip.ParsePrefix(a); err == nil && other.Addr() == prefix.Addr() {
				return "", invalid(field, fmt.Sprintf("%s belongs to the %s", prefix.Addr(), Inline(o.Kind, o.ID)), "Give each target an address of its own.")
			}
		}
	}
	return prefix.String(), nil
}

func (p protocol) clients(t *model.Target, in *v1.GatewayTarget) error {
	t.Allowed = nil
	for _, i := range in.AllowedInitiators {
		if !initiatorShape.MatchString(i) || len(i) > longestName {
			return invalid("allowed_initiators", fmt.Sprintf("'%s' is no name of an initiator", i), "See /etc/iscsi/initiatorname.iscsi on the client.")
		}
		t.Allowed = append(t.Allowed, i)
	}
	for _, n := range in.AllowedIPs {
		net, err := netip.ParsePrefix(n)
		if err != nil {
			return invalid("allowed_ips", fmt.Sprintf("'%s' is no network", n), "Write it like 10.0.0.0/24.")
		}
		t.Allowed = append(t.Allowed, net.Masked().String())
	}
	return nil
}

func (p protocol) implementation(w *model.World, t *model.Target, wanted string) error {
	known := map[model.TargetKind][]string{model.TargetISCSI: {"iet", "tgt", "lio", "lio-t", "scst"}, model.TargetNFS: {"kernel", gatewayconf.Ganesha}}[p.kind]
	if wanted != "" && !slices.Contains(known, wanted) {
		return invalid("implementation", fmt.Sprintf("'%s' is not known", wanted), "Leave it out, or use one of: %s.", strings.Join(known, ", "))
	}
	if p.kind == model.TargetNFS {
		return nfsServer(w, t, wanted)
	}
	t.Implementation = wanted
	return nil
}

// nfsServer chooses the NFS server. The kernel's listens on all addresses of a node, and so excludes
// every other NFS target.
func nfsServer(w *model.World, t *model.Target, wanted string) error {
	exists := len(t.Volumes) > 0
	if exists && !t.Stopped && (wanted == gatewayconf.Ganesha) != (t.Implementation == gatewayconf.Ganesha) {
		return invalid("implementation", "the file handles of clients are not valid with a different server", "Unmount the exports on all clients and stop the target first.")
	}
	for _, o := range all(w) {
		if o.Kind != model.TargetNFS || o.ID == t.ID || o.Err != nil {
			continue
		}
		if wanted = cmp.Or(wanted, o.Implementation); wanted != gatewayconf.Ganesha || o.Implementation != gatewayconf.Ganesha {
			return invalid("implementation", "the kernel's NFS server allows no second NFS target, and the "+Inline(o.Kind, o.ID)+" exists",
				"Give all NFS targets the implementation ganesha, or add a volume and an address to '%s'.", o.ID)
		}
	}
	if wanted == gatewayconf.Ganesha && len(t.Addresses) > 1 {
		return invalid("service_ips", "NFS-Ganesha listens on a single address", "Make a target for each address.")
	}
	if wanted == gatewayconf.Ganesha && opensOtherFamily(t) {
		return invalid("allowed_ips", "NFS-Ganesha takes the prefix length 0 for all clients of both IPv4 and IPv6", "List networks of the service address's family, or none for all clients.")
	}
	t.Implementation = wanted
	return nil
}

// opensOtherFamily tells whether a target allows all of the IP version that its address does not have,
// and not all of its own.
func opensOtherFamily(t *model.Target) bool {
	own, other := "0.0.0.0/0", "::/0"
	if strings.Contains(t.Addresses[0], ":") {
		own, other = other, own
	}
	return slices.Contains(t.Allowed, other) && !slices.Contains(t.Allowed, own)
}

// exported checks what is special to a volume of the protocol.
func (p protocol) exported(t *model.Target, v *v1.GatewayVolume) error {
	if v.Number < 1 {
		return invalid("volumes", fmt.Sprintf("the number %d is not possible", v.Number), "Number volumes from 1; volume 0 is the target's own.")
	}
	if p.kind != model.TargetNFS {
		if v.FileSystem != "" || v.ExportPath != "" {
			return invalid("volumes", "the clients of a block device make its file system", "Leave file_system and export_path out.")
		}
		return nil
	}
	if v.FileSystem == "" {
		v.FileSystem = "ext4"
	}
	if v.FileSystem != "ext4" && v.FileSystem != "xfs" {
		return invalid("file_system", fmt.Sprintf("'%s' cannot be exported", v.FileSystem), "Use ext4 or xfs.")
	}
	if !pathShape.MatchString(v.ExportPath) {
		return invalid("export_path", fmt.Sprintf("'%s' is no usable path", v.ExportPath), "Use letters, digits, dots, dashes and underscores, such as /data.")
	}
	if len(v.ExportPath) > longestPath {
		return invalid("export_path", "it is too long", "Use at most %d characters.", longestPath)
	}
	v.ExportPath = path.Clean("/" + v.ExportPath)
	for _, o := range t.Volumes {
		if o.Number != 0 && within(o.Path, v.ExportPath) {
			return invalid("export_path", fmt.Sprintf("'%s' and '%s' of volume %d lie in one another", v.ExportPath, o.Path, o.Number), "Give each volume a path of its own.")
		}
	}
	return nil
}

// within tells whether one folder is the other, or lies in it.
func within(a, b string) bool {
	a, b = strings.TrimSuffix(a, "/")+"/", strings.TrimSuffix(b, "/")+"/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}
