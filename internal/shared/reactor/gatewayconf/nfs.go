package gatewayconf

import (
	"cmp"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const nfsPort = 2049

// Ganesha is the NFS implementation that runs one server process per target, so that a node can serve several
// targets. The kernel provides only a single NFS server.
const Ganesha = "ganesha"

func nfsAgents(t *model.Target, dev devicePathFunc) []agent {
	blocks, addresses, unblocks := networkAgents(t, nfsPort)
	exports := slices.DeleteFunc(slices.Clone(t.Volumes), func(v model.TargetVolume) bool { return v.Number == 0 })
	mounts := []agent{stateVolumeMountAgent(t, dev)}
	for _, v := range exports {
		mounts = append(mounts, agent{"Filesystem", fmt.Sprintf("fs_%d", v.Number), map[string]string{
			"device":    dev(v.Number),
			"directory": mountPoint(t, v),
			"fstype":    v.FileSystem,
			"run_fsck":  "no",
		}})
	}
	server := kernelServer
	if t.Implementation == Ganesha {
		server = ganeshaServer
	}
	return slices.Concat(blocks, mounts, addresses, server(t, exports), unblocks)
}

func mountPoint(t *model.Target, v model.TargetVolume) string {
	return path.Join(exportDir, t.Definition, path.Clean("/"+v.Path))
}

func kernelServer(t *model.Target, exports []model.TargetVolume) []agent {
	var ips []string
	for _, cidr := range t.Addresses {
		ip, _ := splitCIDR(cidr)
		ips = append(ips, ip)
	}
	out := []agent{{"nfsserver", "nfsserver", map[string]string{"nfs_ip": strings.Join(ips, ","),
		"nfs_shared_infodir": privateDir + t.Definition + "/nfs", "nfs_server_scope": ips[0]}}}
	clients := t.Allowed
	if len(clients) == 0 {
		clients = []string{"::/0", "0.0.0.0/0"}
	}
	for _, v := range exports {
		for i, c := range clients {
			out = append(out, agent{"exportfs", fmt.Sprintf("export_%d_%d", v.Number, i), map[string]string{
				"directory":  mountPoint(t, v),
				"fsid":       v.Identity,
				"clientspec": clientSpec(c),
				"options":    "rw,all_squash,anonuid=0,anongid=0",
			}})
		}
	}
	return out
}

func ganeshaServer(t *model.Target, exports []model.TargetVolume) []agent {
	var paths, ids, clients []string
	for _, v := range exports {
		paths, ids = append(paths, mountPoint(t, v)), append(ids, strconv.Itoa(v.Number))
	}
	for _, c := range t.Allowed {
		// NFS-Ganesha cannot parse the prefix lengths 0 and 128.
		if strings.HasSuffix(c, "/0") {
			c = "*"
		}
		clients = append(clients, strings.TrimSuffix(c, "/128"))
	}
	ip, _ := splitCIDR(t.Addresses[0])
	return []agent{{"ganesha-nfs", "nfsserver",
		map[string]string{"nfs_ip": ip, "server_scope": ip, "recovery_dir": privateDir + t.Definition + "/ganesha",
			"export_path": strings.Join(paths, ";"), "export_id": strings.Join(ids, ";"),
			"clients": cmp.Or(strings.Join(clients, ","), "*"),
			"squash":  "All_Squash", "anonuid": "0", "anongid": "0", "enable_nlm": "false"}}}
}

// clientSpec formats a network for exportfs, which needs a netmask for the IPv4 wildcard and brackets around
// IPv6 addresses.
func clientSpec(cidr string) string {
	p, err := netip.ParsePrefix(cidr)
	switch {
	case err != nil:
		return cidr
	case p.Addr().Is6():
		return fmt.Sprintf("[%s]/%d", p.Addr(), p.Bits())
	case p.Bits() == 0:
		return p.Addr().String() + "/0.0.0.0"
	}
	return p.String()
}
