package gatewayconf

import (
	"crypto/sha1"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const nvmePort = 4420

// AllowlistAgent admits only some networks to a port. Only the satellite's promoter has this agent.
const AllowlistAgent = "holdfast-allowlist"

// Namespace names from which the UUIDs of volumes are derived.
const (
	nvmeNamespace = "nvmeof.gateway.linstor.linbit.com"
	nfsNamespace  = "nfs.gateway.linstor.linbit.com"
)

// IdentityOf returns the identifier by which clients recognize a volume. It is derived from values that never
// change: the protocol, the target's name, and the UUIDs of the definition and of the volume.
func IdentityOf(kind model.TargetKind, id, definition, volume string, number int) string {
	switch kind {
	case model.TargetISCSI:
		return SerialOf(id, number)
	case model.TargetNVMe:
		return uuid5(uuid5(uuid5([16]byte{}, nvmeNamespace), definition), volume).String()
	}
	return uuid5(uuid5(uuid5([16]byte{}, nfsNamespace), definition), volume).String()
}

type uuid [16]byte

// uuid5 returns a name-based UUID (version 5 of RFC 9562).
func uuid5(namespace uuid, name string) (out uuid) {
	h := sha1.Sum(append(namespace[:], name...))
	copy(out[:], h[:])
	out[6], out[8] = out[6]&0x0f|0x50, out[8]&0x3f|0x80
	return out
}

func (u uuid) String() string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", u[:4], u[4:6], u[6:8], u[8:10], u[10:])
}

// portID derives the ID of an NVMe port, of which a node may have several. It avoids 0, which is the agent's
// default.
func portID(id string) string { return strconv.Itoa(1 + int(crc32.ChecksumIEEE([]byte(id))%65534)) }

// PortIDs returns the IDs of a target's NVMe ports. A node cannot serve two targets that share an ID.
func PortIDs(t *model.Target) (out []string) {
	if t.Kind != model.TargetNVMe {
		return nil
	}
	for _, a := range nvmeAgents(t, func(int) string { return "" }) {
		if id := a.params["port_id"]; id != "" {
			out = append(out, id)
		}
	}
	return out
}

func nvmeAgents(t *model.Target, dev devicePathFunc) []agent {
	serial := sha256.Sum256([]byte(t.ID))
	blocks, addresses, unblocks := networkAgents(t, nvmePort)
	subsystem := agent{"nvmet-subsystem", "subsys", map[string]string{
		"nqn":    t.ID,
		"serial": hex.EncodeToString(serial[:8]),
	}}
	// An empty parameter would change the files of existing targets, and so restart them.
	if len(t.Allowed) > 0 {
		subsystem.params["allowed_initiators"] = strings.Join(t.Allowed, " ")
	}
	out := slices.Concat(blocks, allowlistAgents(t), []agent{stateVolumeMountAgent(t, dev)}, addresses,
		[]agent{subsystem})
	for _, v := range t.Volumes {
		if v.Number == 0 {
			continue
		}
		out = append(out, agent{"nvmet-namespace", fmt.Sprintf("ns_%d", v.Number), map[string]string{
			"nqn":          t.ID,
			"namespace_id": strconv.Itoa(v.Number),
			"backing_path": dev(v.Number),
			"uuid":         v.Identity,
			"nguid":        v.Identity,
		}})
	}
	ports := perAddress(t, func(n, cidr string) agent {
		ip, _ := splitCIDR(cidr)
		family := "ipv4"
		if strings.Contains(ip, ":") {
			family = "ipv6"
		}
		// An additional port derives its ID from the NQN, a space and a number. An NQN never contains a
		// space, so this text cannot equal the NQN of another target.
		id := portID(strings.TrimSpace(t.ID + " " + n))
		return agent{"nvmet-port", "port" + n, map[string]string{
			"nqns":     t.ID,
			"addr":     ip,
			"type":     "tcp",
			"addr_fam": family,
			"port_id":  id,
		}}
	})
	return slices.Concat(out, ports, unblocks)
}

func allowlistAgents(t *model.Target) []agent {
	if len(t.Networks) == 0 {
		return nil
	}
	return perAddress(t, func(n, cidr string) agent {
		ip, _ := splitCIDR(cidr)
		return agent{AllowlistAgent, "allowlist" + n,
			map[string]string{"ip": ip, "portno": strconv.Itoa(nvmePort), "networks": strings.Join(t.Networks, " ")}}
	})
}
