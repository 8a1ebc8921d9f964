package gateway

import (
	"cmp"
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// Patterns for user input. Resource agents insert these values into their own command lines, so the patterns
// reject anything that a shell or a tool could misinterpret.
var (
	// The part after the colon becomes the resource name.
	iqnPattern = regexp.MustCompile(`^iqn\.[0-9]{4}-[01][0-9](?:\.[a-z0-9-]+)+:([a-z][a-z0-9-]+)$`)
	nqnPattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.-]*:nvme:([A-Za-z][A-Za-z0-9_-]+)$`)
	// Initiator names have more formats than target names.
	initiatorPattern = regexp.MustCompile(`^(iqn|eui|naa)\.[A-Za-z0-9][A-Za-z0-9.:-]*$`)
	hostNQNPattern   = regexp.MustCompile(`^nqn\.[A-Za-z0-9][\w.:-]*$`)
	secretPattern    = regexp.MustCompile(`^[A-Za-z0-9._:@%+=,/^][A-Za-z0-9._:@%+=,/^-]*$`)
	pathPattern      = regexp.MustCompile(`^/?(?:[A-Za-z0-9_][A-Za-z0-9_.-]*/?)*$`)
)

func invalidFieldError(field, cause, fix string, args ...any) error {
	return apierror.New(v1.FailInvalidRequest, "The target configuration is not valid.").
		Because("field '%s': %s", field, cause).Fix(fix, args...).WithStatus(400)
}

// identify returns the ID of a target and the name of its resource.
func (p protocol) identify(in *v1.GatewayTarget) (id, resource string, err error) {
	switch p.kind {
	case model.TargetISCSI:
		id = in.IQN
		if m := iqnPattern.FindStringSubmatch(id); m != nil {
			resource = m[1]
		}
		if resource == "" || len(id) > maxNameLen {
			return "", "", invalidFieldError("iqn", fmt.Sprintf("'%s' is not a valid IQN",
				id), "Use the format iqn.2026-01.com.example:disk1, with lowercase letters, digits and dashes.")
		}
	case model.TargetNVMe:
		id = in.NQN
		if m := nqnPattern.FindStringSubmatch(id); m != nil {
			resource = m[1]
		}
		if resource == "" || len(id) > maxNameLen {
			return "", "", invalidFieldError("nqn", fmt.Sprintf("'%s' is not a valid NQN",
				id), "Use the format VENDOR:nvme:NAME, such as example:nvme:disk1.")
		}
	default:
		id, resource = in.Name, in.Name
	}
	if f := name.CheckResource(resource); f != nil {
		return "", "", f
	}
	return id, resource, nil
}

// applySettings validates the settings that a user can choose and later change, and copies them to t.
func (p protocol) applySettings(w *model.World, t *model.Target, in *v1.GatewayTarget) error {
	if err := p.checkProtocolFields(in); err != nil {
		return err
	}
	field, list := "service_ips", in.ServiceIPs
	if in.ServiceIP != "" && len(list) > 0 && in.ServiceIP != list[0] {
		return invalidFieldError("service_ip", "it is not the first address of service_ips",
			"Specify only one of the two fields.")
	}
	if p.kind != model.TargetISCSI && len(list) == 0 {
		field, list = "service_ip", nil
		if in.ServiceIP != "" {
			list = []string{in.ServiceIP}
		}
	}
	if len(list) == 0 {
		return invalidFieldError(field, "it is missing",
			"Specify an unused address with its prefix length, such as 10.0.0.99/24.")
	}
	t.Addresses = nil
	for _, a := range list {
		ip, err := checkServiceAddress(w, t, field, a)
		if err != nil {
			return err
		}
		if slices.Contains(t.Addresses, ip) {
			return invalidFieldError(field, "it contains "+ip+" twice", "Specify each address only once.")
		}
		t.Addresses = append(t.Addresses, ip)
	}
	if err := checkPortIDs(w, t); err != nil {
		return err
	}
	if err := p.setClients(t, in); err != nil {
		return err
	}
	if err := setCredentials(w, t, in); err != nil {
		return err
	}
	return p.setImplementation(w, t, in.Implementation)
}

// checkPortIDs rejects an NVMe target whose port ID collides with that of another target. Such a target could
// not fail over to a node that serves the other target.
func checkPortIDs(w *model.World, t *model.Target) error {
	for _, id := range gatewayconf.PortIDs(t) {
		for _, o := range allTargets(w) {
			if o.ID != t.ID && slices.Contains(gatewayconf.PortIDs(o.Target), id) {
				return invalidFieldError("nqn",
					fmt.Sprintf("it results in the NVMe port ID %s, which the %s already uses",
						id, DisplayName(o.Kind, o.ID)), "Choose a different NQN.")
			}
		}
	}
	return nil
}

// Maximum lengths in bytes that the kernel accepts.
const (
	maxPathLen   = 255
	maxNameLen   = 223
	maxSecretLen = 255
)

// setCredentials validates and sets a new CHAP user name and password. Unchanged values are not validated,
// because they may come from LINSTOR Gateway.
func setCredentials(w *model.World, t *model.Target, in *v1.GatewayTarget) error {
	if in.Username == t.Username && in.Password == t.Password {
		return nil
	}
	if in.Username == "" || in.Password == "" {
		return invalidFieldError("password", "a user name and a password must be set together",
			"Specify both or neither.")
	}
	for field, text := range map[string]string{"username": in.Username, "password": in.Password} {
		switch {
		case !secretPattern.MatchString(text):
			return invalidFieldError(field,
				"it contains characters that the iSCSI target software misinterprets, or starts with a dash",
				"Use letters, digits and . _ : @ %% + = , / ^ -")
		case len(text) > maxSecretLen, strings.HasPrefix(text, "NULL"):
			return invalidFieldError(field, "the kernel would reject it",
				"Use at most %d characters, and do not start with NULL.", maxSecretLen)
		}
	}
	if _, unlocked := w.MasterKey(); !unlocked && w.WrappedKey() != nil {
		return invalidFieldError("password", "it cannot be encrypted until the master passphrase has been entered",
			"Enter it with 'encryption enter-passphrase'.")
	}
	t.Username, t.Password = in.Username, in.Password
	return nil
}

// checkProtocolFields rejects fields that belong to another protocol and would have no effect.
func (p protocol) checkProtocolFields(in *v1.GatewayTarget) error {
	iscsi, nfs := p.kind == model.TargetISCSI, p.kind == model.TargetNFS
	for _, f := range []struct {
		name    string
		given   bool
		allowed bool
	}{
		{"iqn", in.IQN != "", iscsi}, {"nqn", in.NQN != "", p.kind == model.TargetNVMe}, {"name", in.Name != "", nfs},
		{"service_ip", in.ServiceIP != "", !iscsi},
		{"allowed_initiators", len(in.AllowedInitiators) > 0, !nfs}, {"allowed_ips", len(in.AllowedIPs) > 0, !iscsi},
		{"username", in.Username != "", iscsi}, {"password", in.Password != "", iscsi},
	} {
		if f.given && !f.allowed {
			return invalidFieldError(f.name, "targets of kind "+string(p.kind)+" have no such field", "Omit the field.")
		}
	}
	return nil
}

// minPrefixLen is the shortest allowed prefix of a service address. A node routes the entire network of the
// address directly, so a shorter prefix would divert too much traffic.
const minPrefixLen = 8

// isHostAddress reports whether a host can have an address. The network address and the broadcast address are
// excluded.
func isHostAddress(p netip.Prefix) bool {
	a := p.Addr()
	unicast := a.IsGlobalUnicast() || a.IsLinkLocalUnicast()
	if !unicast || a.Is4In6() || p.Bits() < minPrefixLen {
		return false
	}
	pointToPoint := a.BitLen()-p.Bits() <= 1
	isNetwork := a == p.Masked().Addr()
	isBroadcast := !a.Is6() && !p.Contains(a.Next())
	return pointToPoint || (!isNetwork && !isBroadcast)
}

// checkServiceAddress validates and normalizes an address that moves with a target. No node and no other
// target may have it.
func checkServiceAddress(w *model.World, t *model.Target, field, text string) (string, error) {
	prefix, err := netip.ParsePrefix(strings.TrimSpace(text))
	if err != nil || !isHostAddress(prefix) {
		return "", invalidFieldError(field, fmt.Sprintf("'%s' is not a valid service address", text),
			"Specify an address with its prefix length, such as 10.0.0.99/24.")
	}
	for n := range w.Nodes.All {
		for _, i := range n.Interfaces {
			if a, err := netip.ParseAddr(i.Address); err == nil && a == prefix.Addr() {
				return "", invalidFieldError(field, fmt.Sprintf("%s is the address of node '%s'", a, n.Name),
					"Specify an address that no host uses; it moves with the target.")
			}
		}
	}
	for _, o := range allTargets(w) {
		if o.Kind == t.Kind && o.ID == t.ID {
			continue
		}
		for _, a := range o.Addresses {
			if other, err := netip.ParsePrefix(a); err == nil && other.Addr() == prefix.Addr() {
				return "", invalidFieldError(field, fmt.Sprintf("%s belongs to the %s",
					prefix.Addr(), DisplayName(o.Kind, o.ID)), "Use a separate address for each target.")
			}
		}
	}
	return prefix.String(), nil
}

func (p protocol) setClients(t *model.Target, in *v1.GatewayTarget) error {
	t.Allowed, t.Networks = nil, nil
	pattern, file := initiatorPattern, "/etc/iscsi/initiatorname.iscsi"
	if p.kind == model.TargetNVMe {
		pattern, file = hostNQNPattern, "/etc/nvme/hostnqn"
	}
	for _, i := range in.AllowedInitiators {
		if !pattern.MatchString(i) || len(i) > maxNameLen {
			return invalidFieldError("allowed_initiators", fmt.Sprintf("'%s' is not a valid initiator name",
				i), "See %s on the client.", file)
		}
		t.Allowed = append(t.Allowed, i)
	}
	for _, n := range in.AllowedIPs {
		net, err := netip.ParsePrefix(n)
		if err != nil || net.Addr().Is4In6() {
			return invalidFieldError("allowed_ips", fmt.Sprintf("'%s' is not a valid network",
				n), "Use the format 10.0.0.0/24.")
		}
		t.Networks = append(t.Networks, net.Masked().String())
	}
	if err := checkNetworksMatch(t); err != nil {
		return err
	}
	if p.kind == model.TargetNFS { // the server checks the networks itself
		t.Allowed, t.Networks = t.Networks, nil
	}
	return nil
}

// checkNetworksMatch rejects networks from which no address of a target can be reached.
func checkNetworksMatch(t *model.Target) error {
	matches := func(network string) bool {
		return slices.ContainsFunc(t.Addresses, func(address string) bool {
			return strings.Contains(address, ":") == strings.Contains(network, ":")
		})
	}
	if len(t.Networks) == 0 || slices.ContainsFunc(t.Networks, matches) {
		return nil
	}
	return invalidFieldError("allowed_ips", "no network has the IP version of a service address",
		"Add a network from which clients reach %s.", t.Addresses[0])
}

func (p protocol) setImplementation(w *model.World, t *model.Target, requested string) error {
	implementations := map[model.TargetKind][]string{
		model.TargetISCSI: {"iet", "tgt", "lio", "lio-t", "scst"},
		model.TargetNFS:   {"kernel", gatewayconf.Ganesha},
	}[p.kind]
	if requested != "" && !slices.Contains(implementations, requested) {
		return invalidFieldError("implementation", fmt.Sprintf("'%s' is unknown", requested),
			"Omit the field, or use one of: %s.", strings.Join(implementations, ", "))
	}
	if p.kind == model.TargetNFS {
		return setNFSServer(w, t, requested)
	}
	t.Implementation = requested
	return nil
}

// setNFSServer selects the NFS server. The kernel server listens on all addresses of a node and therefore
// excludes every other NFS target.
func setNFSServer(w *model.World, t *model.Target, requested string) error {
	exists := len(t.Volumes) > 0
	if exists && !t.Stopped && (requested == gatewayconf.Ganesha) != (t.Implementation == gatewayconf.Ganesha) {
		return invalidFieldError("implementation", "the file handles of clients are not valid with a different server",
			"Unmount the exports on all clients and stop the target first.")
	}
	for _, o := range allTargets(w) {
		if o.Kind != model.TargetNFS || o.ID == t.ID || o.Err != nil {
			continue
		}
		requested = cmp.Or(requested, o.Implementation)
		if requested != gatewayconf.Ganesha ||
			o.Implementation != gatewayconf.Ganesha {
			return invalidFieldError("implementation",
				"the kernel NFS server does not allow a second NFS target, and the "+
					DisplayName(o.Kind, o.ID)+" exists",
				"Use the implementation ganesha for all NFS targets, or add a volume and an address to '%s'.", o.ID)
		}
	}
	if requested == gatewayconf.Ganesha && len(t.Addresses) > 1 {
		return invalidFieldError("service_ips", "NFS-Ganesha listens on a single address",
			"Create a target for each address.")
	}
	if requested == gatewayconf.Ganesha && allowsOnlyOtherFamily(t) {
		return invalidFieldError("allowed_ips",
			"NFS-Ganesha treats a network with prefix length 0 as all clients, both IPv4 and IPv6",
			"Specify networks with the same IP version as the service address, or omit the field to allow all clients.")
	}
	t.Implementation = requested
	return nil
}

// allowsOnlyOtherFamily reports whether the allowed networks of a target contain the /0 network of only one
// IP version, and the target's service address has the other version.
func allowsOnlyOtherFamily(t *model.Target) bool {
	same, other := "0.0.0.0/0", "::/0"
	if strings.Contains(t.Addresses[0], ":") {
		same, other = other, same
	}
	return slices.Contains(t.Allowed, other) && !slices.Contains(t.Allowed, same)
}

// checkVolume validates and normalizes the protocol-specific settings of a volume.
func (p protocol) checkVolume(t *model.Target, v *v1.GatewayVolume) error {
	if v.Number < 1 {
		return invalidFieldError("volumes", fmt.Sprintf("the volume number %d is not valid", v.Number),
			"Number volumes from 1; volume 0 is reserved for the target's private data.")
	}
	if p.kind != model.TargetNFS {
		if v.FileSystem != "" || v.ExportPath != "" {
			return invalidFieldError("volumes", "the file system of a block device is created by its clients",
				"Omit file_system and export_path.")
		}
		return nil
	}
	if v.FileSystem == "" {
		v.FileSystem = "ext4"
	}
	if v.FileSystem != "ext4" && v.FileSystem != "xfs" {
		return invalidFieldError("file_system", fmt.Sprintf("'%s' cannot be exported", v.FileSystem),
			"Use ext4 or xfs.")
	}
	if !pathPattern.MatchString(v.ExportPath) {
		return invalidFieldError("export_path", fmt.Sprintf("'%s' is not a valid path", v.ExportPath),
			"Use letters, digits, dots, dashes and underscores, such as /data.")
	}
	if len(v.ExportPath) > maxPathLen {
		return invalidFieldError("export_path", "it is too long", "Use at most %d characters.", maxPathLen)
	}
	v.ExportPath = path.Clean("/" + v.ExportPath)
	for _, o := range t.Volumes {
		if o.Number != 0 && pathsOverlap(o.Path, v.ExportPath) {
			return invalidFieldError("export_path", fmt.Sprintf("'%s' overlaps with '%s' of volume %d",
				v.ExportPath, o.Path, o.Number), "Use a separate path for each volume.")
		}
	}
	return nil
}

// pathsOverlap reports whether two directories are equal or one contains the other.
func pathsOverlap(a, b string) bool {
	a, b = strings.TrimSuffix(a, "/")+"/", strings.TrimSuffix(b, "/")+"/"
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}
