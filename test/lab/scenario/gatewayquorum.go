package scenario

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// dropReplication drops DRBD's packets on a node. Clients and the lab agent (port 7700) remain reachable.
const dropReplication = `
iptables -w -A INPUT -p tcp -m multiport --ports 7000:7099 -j DROP
iptables -w -A OUTPUT -p tcp -m multiport --ports 7000:7099 -j DROP`

// awaitStopped waits until a node has no service address and no mounted target volume.
const awaitStopped = `
for i in $(seq 90); do
	{ ip -o address; cat /proc/mounts; } | grep -E '10.77.0.9[789]/|/srv/' >/run/left || break
	sleep 2
done
grep -av msg=step /var/log/lab/*satellite*.log | tail -25 || true
[ ! -s /run/left ] || { cat /run/left
	ps -eo pid,ppid,stat,etime,wchan:20,args | grep -v '\[kworker' | tail -40; exit 1; }`

// watchStatus collects the output of 'holdfast status' until /run/watch is removed.
const watchStatus = `
touch /run/watch /run/alerts
setsid bash -c 'while [ -e /run/watch ]; do holdfast status >>/run/alerts; sleep 4; done' >/dev/null 2>&1 </dev/null &`

// appendRecords appends numbered records to a file in /mnt/$name, and counts the acknowledged records.
const appendRecords = `
cat >/run/append-$name.sh <<'END'
i=0
while [ -e /run/append ]; do
	printf '%4095d\n' $((i+1)) | dd of=/mnt/$1/records oflag=append conv=notrunc,fsync status=none || exit
	i=$((i+1)); echo $i >>/run/acked-$1; sleep 0.2
done
echo done >/run/ended-$1
END
touch /run/append /run/acked-$name
setsid bash /run/append-$name.sh $name >/run/errors-$name 2>&1 </dev/null &`

// awaitRecords waits for three more acknowledged records, and fails on a write error.
const awaitRecords = `
from=$(wc -l </run/acked-$name); end=$((SECONDS+400))
while [ $SECONDS -lt $end ] && [ ! -s /run/errors-$name ]; do
	[ $(wc -l </run/acked-$name) -ge $((from+3)) ] && { echo "$name: writes go on after $from"; exit 0; }
	sleep 0.5
done
echo "$name: no more writes after $from"; cat /run/errors-$name; dmesg | grep -av drbd | tail -40; exit 1`

// verifyRecords compares the file, read from the target, with the acknowledged records.
const verifyRecords = `
timeout 60 bash -c "until [ -e /run/ended-$name ]; do sleep 0.2; done" || { cat /run/errors-$name; exit 1; }
echo 3 >/proc/sys/vm/drop_caches
seq -f %4095.0f $(wc -l </run/acked-$name) | cmp - /mnt/$name/records
echo "$name: $(wc -l </run/acked-$name) acknowledged records verified"`

// gatewayReplicationLost: the node that serves an iSCSI, an NVMe and an NFS target loses its replication
// links while the client still reaches it. The client sees no I/O error and loses no acknowledged
// write, whether another node takes over or the same node serves again.
func gatewayReplicationLost(ctx context.Context, t *testing.T, l *vm.Lab) {
	c := bringUpReplicated(ctx, t, l)
	client := l.Node(3)
	names := []string{"iscsi", "nvme", "share"}
	evicted := " /run/holdfast-evicted.{" + strings.Join(names, ",") + "}"
	each := func(text string) {
		for _, name := range names {
			if out := mustShell(ctx, t, client, "name="+name+text); out != "" {
				t.Log(out)
			}
		}
	}
	servedBy := func(node int) {
		for _, name := range names {
			c.await(ctx, t, fmt.Sprintf("%s on node %d", name, node), func() (bool, string) {
				now := c.primaryNode(ctx, t, name)
				return now == node, fmt.Sprint(now)
			})
		}
	}
	heal := func(node int) {
		t.Log(mustShell(ctx, t, l.Node(node), awaitStopped))
		mustShell(ctx, t, l.Node(node), strings.ReplaceAll(dropReplication, " -A ", " -D "))
		for _, name := range names {
			c.awaitDisks(ctx, t, name, upToDate, upToDate, diskless)
		}
		each(awaitRecords)
	}
	mustShell(ctx, t, l.Node(1), "touch"+evicted)
	mustShell(ctx, t, client, "touch"+evicted)
	mustShell(ctx, t, l.Node(1), watchStatus)
	c.mountTargets(ctx, t, names, []targetAccess{iscsiAccess(), nvmeAccess(), nfsAccess()})
	// A new target is unserved until its services have started; nothing else may be critical.
	if got := mustShell(ctx, t, l.Node(1),
		"rm /run/watch; grep -F '[critical]' /run/alerts | grep -v 'not running on any node' || true"); got != "" {
		t.Errorf("creating the targets raised critical alerts:\n%s", got)
	}
	each(appendRecords)
	each(awaitRecords)
	servedBy(2)

	t.Log("another node takes over")
	mustShell(ctx, t, l.Node(1), "rm"+evicted)
	mustShell(ctx, t, l.Node(2), dropReplication)
	servedBy(1)
	each(awaitRecords)
	mustShell(ctx, t, l.Node(2), "touch"+evicted)
	heal(2)

	t.Log("the same node serves again")
	mustShell(ctx, t, l.Node(1), dropReplication)
	servedBy(0)
	heal(1)
	servedBy(1)

	mustShell(ctx, t, client, "rm /run/append")
	each(verifyRecords)
	const ioErrors = `error,? (on )?dev (sd|nvme)|EXT4-fs error|Remounting filesystem read-only`
	mustShell(ctx, t, client, "if dmesg | grep -aE '"+ioErrors+"'; then exit 1; fi")
	t.Log(c.onEach(ctx, t, "dmesg | grep -aE 'Failing IOs|quorum\\( yes|-> Primary' || true"))
}

// mountTargets creates targets with replicas on n1 and n2, and mounts them at /mnt/NAME on n3.
func (c cluster) mountTargets(ctx context.Context, t *testing.T, names []string, targets []targetAccess) {
	t.Helper()
	address := func(i int) string { return fmt.Sprintf("10.77.0.%d", 99-i) }
	c.runCLI(ctx, t, "node", "set-property", "n3", "AutoplaceTarget", "false")
	// Emulated VMs with three targets can exceed DRBD's default ping timeout of half a second.
	c.runCLI(ctx, t, "resource-group", "drbd-options", "--ping-timeout", "40", twoReplicaGroup)
	create := ""
	for i, a := range targets {
		shellOnAll(ctx, t, c.lab, a.servers)
		create += fmt.Sprintf("holdfast gateway %s create -r %s --resource-timeout 600s %s %s %s/24 64M &\n"+
			"pids+=($!)\n",
			a.protocol, twoReplicaGroup, strings.Join(a.options, " "),
			strings.Replace(a.id, a.resource, names[i], 1), address(i))
	}
	mustShell(ctx, t, c.lab.Node(1), create+`for pid in "${pids[@]}"; do wait $pid; done`)
	c.runCLI(ctx, t, "node", "set-property", "n3", "AutoplaceTarget", "true")
	// The initiator's timeout must be longer than a failover between emulated VMs.
	mustShell(ctx, t, c.lab.Node(3), "echo 'node.session.timeo.replacement_timeout = 600' >>/etc/iscsi/iscsid.conf")
	for i, a := range targets {
		c.awaitDisks(ctx, t, names[i], upToDate, upToDate, diskless)
		dir := "/mnt/" + names[i]
		substitute := strings.NewReplacer(serviceIP, address(i), "/mnt", dir, ":"+a.resource, ":"+names[i])
		mustShell(ctx, t, c.lab.Node(3), awaitPort(address(i), a.port)+"mkdir "+dir+"\n"+substitute.Replace(a.attach))
	}
}
