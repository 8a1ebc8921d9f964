package scenario

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// iscsiDisk waits for the disk of the only session, and puts its path into dev.
const iscsiDisk = `
for i in $(seq 100); do dev=$(ls -d /dev/disk/by-path/ip-*-lun-1 2>/dev/null) && break; sleep 0.2; done
dev=$(readlink -f $dev)
`

// gatewayISCSI: an initiator with a password uses a disk over iSCSI.
func gatewayISCSI(ctx context.Context, t *testing.T, l *vm.Lab) { survives(ctx, t, l, iscsiAccess()) }

func iscsiAccess() access {
	const iqn, initiator = "iqn.2026-01.com.example:disk", "iqn.2026-01.com.example:client"
	return access{protocol: "iscsi", id: iqn, resource: "disk", port: 3260,
		options: []string{"--username", "client", "--password", "secret12chars", "--allowed-initiators", initiator},
		edit:    []string{"--allowed-initiators", initiator + ",iqn.2026-01.com.example:second", "--service-ips", serviceIP + "/24,10.77.1.99/24"},
		attach: `
echo InitiatorName=` + initiator + ` >/etc/iscsi/initiatorname.iscsi
modprobe -a iscsi_tcp sd_mod
iscsid
iscsiadm -m discovery -t sendtargets -p ` + serviceIP + `
for v in authmethod=CHAP username=client password=secret12chars; do
	iscsiadm -m node -T ` + iqn + ` -o update -n node.session.auth.${v%%=*} -v ${v#*=}
done
iscsiadm -m node -T ` + iqn + ` --login` + iscsiDisk + `
mkfs.ext4 -q $dev && mount $dev /mnt`,
		identity: iscsiDisk + `/lib/udev/scsi_id --whitelisted --device=$dev --page=0x83; lsblk -dno MODEL,SERIAL $dev`,
		size:     "iscsiadm -m session --rescan >/dev/null" + iscsiDisk + "echo $(($(blockdev --getsize64 $dev)>>20))",
		detach:   "umount /mnt; iscsiadm -m node --logout",
	}
}

// nvmeDisk puts the path of the only namespace into dev.
const nvmeDisk = `
for i in $(seq 100); do dev=$(ls /dev/nvme*n1 2>/dev/null) && break; sleep 0.2; done
`

// gatewayNVMe: a host uses a disk over NVMe/TCP.
func gatewayNVMe(ctx context.Context, t *testing.T, l *vm.Lab) { survives(ctx, t, l, nvmeAccess()) }

func nvmeAccess() access {
	const nqn = "example:nvme:disk"
	return access{protocol: "nvme", id: nqn, resource: "disk", port: 4420,
		edit: []string{"--service-ips", serviceIP + "/24,10.77.1.99/24"},
		attach: "modprobe nvme-tcp; nvme connect -t tcp -a " + serviceIP + " -s 4420 -n " + nqn + " --reconnect-delay=2" + nvmeDisk +
			"mkfs.ext4 -q $dev && mount $dev /mnt",
		identity: nvmeDisk + "cat /sys/class/block/$(basename $dev)/{wwid,uuid,nguid}",
		size:     nvmeDisk + "nvme ns-rescan /dev/nvme0; echo $(($(blockdev --getsize64 $dev)>>20))",
		detach:   "umount /mnt; nvme disconnect -n " + nqn,
	}
}

// gatewayNFS: a client mounts an export by NFS 4 from the kernel's server.
func gatewayNFS(ctx context.Context, t *testing.T, l *vm.Lab) { survives(ctx, t, l, nfsAccess()) }

func nfsAccess() access {
	return access{protocol: "nfs", id: "share", resource: "share", port: 2049,
		options: []string{"--export-path", "/data"},
		edit:    []string{"--allowed-ips", "10.77.0.0/16", "--service-ips", serviceIP + "/24,10.77.1.99/24"},
		// Without systemd the server's script wants an export of its own before it starts anything.
		servers: "mkdir -p /srv/none; echo '/srv/none localhost(ro,no_subtree_check)' >/etc/exports; rpcbind",
		attach:  "mount -t nfs4 " + serviceIP + ":/srv/gateway-exports/share/data /mnt",
		// The file system's number follows from the export's.
		identity: "stat -f -c %i /mnt",
		size:     "df -BM --output=size /mnt | tail -1 | tr -dc 0-9",
		detach:   "umount /mnt",
	}
}
