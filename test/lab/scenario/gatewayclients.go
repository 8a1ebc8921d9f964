package scenario

import (
	"context"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// iscsiDisk waits for the disk of the only iSCSI session and sets the shell variable dev to its path.
const iscsiDisk = `
for i in $(seq 100); do dev=$(ls -d /dev/disk/by-path/ip-*-lun-1 2>/dev/null) && break; sleep 0.2; done
dev=$(readlink -f $dev)
`

// gatewayISCSI tests failover of an iSCSI target with CHAP authentication.
func gatewayISCSI(ctx context.Context, t *testing.T, l *vm.Lab) {
	testFailover(ctx, t, l, iscsiAccess())
}

func iscsiAccess() targetAccess {
	const iqn, initiator = "iqn.2026-01.com.example:disk", "iqn.2026-01.com.example:client"
	return targetAccess{
		protocol: "iscsi",
		id:       iqn,
		resource: "disk",
		port:     3260,
		options:  []string{"--username", "client", "--password", "secret12chars", "--allowed-initiators", initiator},
		edit: []string{"--allowed-initiators", initiator + ",iqn.2026-01.com.example:second", "--service-ips",
			serviceIP + "/24,10.77.1.99/24"},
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

// nvmeDisk sets the shell variable dev to the path of the only NVMe namespace.
const nvmeDisk = `
for i in $(seq 100); do dev=$(ls /dev/nvme*n1 2>/dev/null) && break; sleep 0.2; done
`

// gatewayNVMe tests failover of an NVMe/TCP target.
func gatewayNVMe(ctx context.Context, t *testing.T, l *vm.Lab) { testFailover(ctx, t, l, nvmeAccess()) }

func nvmeAccess() targetAccess {
	const nqn, host = "example:nvme:disk", "nqn.2026-01.com.example:client"
	const connect = "nvme connect -t tcp -a " + serviceIP + " -s 4420 -n " + nqn + " --reconnect-delay=2 --hostnqn="
	return targetAccess{
		protocol: "nvme",
		id:       nqn,
		resource: "disk",
		port:     4420,
		options:  []string{"--allowed-initiators", host, "--allowed-ips", "10.77.0.0/26,10.77.1.0/24"},
		edit: []string{"--allowed-initiators", host + "," + host + "2",
			"--service-ips", serviceIP + "/24,10.77.1.99/24"},
		intrude: "modprobe nvme-tcp; if " + connect + "nqn.2026-01.com.example:stranger; then exit 1; fi\n" +
			"ip address add 10.77.0.77/32 dev eth0; ping -c 1 -I 10.77.0.77 " + serviceIP + "\n" +
			"if timeout 10 " + connect + host + " --host-traddr=10.77.0.77; then exit 1; fi\n",
		attach:   "modprobe nvme-tcp; " + connect + host + nvmeDisk + "mkfs.ext4 -q $dev && mount $dev /mnt",
		identity: nvmeDisk + "cat /sys/class/block/$(basename $dev)/{wwid,uuid,nguid}",
		size:     nvmeDisk + "nvme ns-rescan /dev/nvme0; echo $(($(blockdev --getsize64 $dev)>>20))",
		detach:   "umount /mnt; nvme disconnect -n " + nqn,
	}
}

// gatewayNFS tests failover of an NFSv4 export of the kernel's NFS server.
func gatewayNFS(ctx context.Context, t *testing.T, l *vm.Lab) { testFailover(ctx, t, l, nfsAccess()) }

func nfsAccess() targetAccess {
	return targetAccess{protocol: "nfs", id: "share", resource: "share", port: 2049,
		options: []string{"--export-path", "/data"},
		edit:    []string{"--allowed-ips", "10.77.0.0/16", "--service-ips", serviceIP + "/24,10.77.1.99/24"},
		// Without systemd, the init script of the NFS server only starts if /etc/exports has an entry.
		servers: "mkdir -p /srv/none; echo '/srv/none localhost(ro,no_subtree_check)' >/etc/exports; rpcbind",
		attach:  "mount -t nfs4 " + serviceIP + ":/srv/gateway-exports/share/data /mnt",
		// The file system ID is derived from the fsid of the export.
		identity: "stat -f -c %i /mnt",
		size:     "df -BM --output=size /mnt | tail -1 | tr -dc 0-9",
		detach:   "umount /mnt",
	}
}
