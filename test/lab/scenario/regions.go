package scenario

import (
	"context"
	"fmt"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// regions is a model of the resource "vol" as numbered regions of 1 MiB, for scenarios in which several nodes write.
// All I/O is direct, like that of a virtual machine, so that no page cache answers for DRBD.
type regions struct {
	device string
	sums   map[int]string
}

func (c cluster) newRegions(ctx context.Context, t *testing.T, n *vm.Node) regions {
	t.Helper()
	return regions{device: c.device(ctx, t, n, "vol"), sums: map[int]string{}}
}

// write fills a region with new data.
func (r regions) write(ctx context.Context, t *testing.T, n *vm.Node, region int) {
	t.Helper()
	if !r.tryWrite(ctx, t, n, region, int(stepTimeout.Seconds())) {
		t.Fatalf("%s cannot write region %d: %s", n.Name(), region,
			mustShell(ctx, t, n, "cat /run/region.log; drbdsetup status vol --verbose"))
	}
}

// tryWrite reports whether a write was acknowledged in time. Otherwise, the content of the region is undefined, and
// the write may still be pending.
func (r regions) tryWrite(ctx context.Context, t *testing.T, n *vm.Node, region, seconds int) bool {
	t.Helper()
	r.sums[region] = mustShell(ctx, t, n, fmt.Sprintf(`
data=$(mktemp -p /run); head -c 1M /dev/urandom >$data
setsid sh -c "dd if=$data of=%s bs=1M seek=%d oflag=direct conv=fsync status=none; echo \$? >$data.end" \
	>/run/region.log 2>&1 </dev/null &
end=$((SECONDS+%d))
while [ ! -s $data.end ] && [ $SECONDS -lt $end ]; do sleep 0.1; done
if [ "$(cat $data.end 2>/dev/null)" = 0 ]; then sha256sum <$data; fi`, r.device, region, seconds))
	return r.sums[region] != ""
}

// read returns the checksum of a region, or "" if the node cannot read it in time.
func (r regions) read(ctx context.Context, t *testing.T, n *vm.Node, region, seconds int) string {
	t.Helper()
	return mustShell(ctx, t, n, fmt.Sprintf(`
data=$(mktemp -p /run)
setsid sh -c "dd if=%s of=$data bs=1M skip=%d count=1 iflag=direct status=none; echo \$? >$data.end" \
	>/run/region.log 2>&1 </dev/null &
end=$((SECONDS+%d))
while [ ! -s $data.end ] && [ $SECONDS -lt $end ]; do sleep 0.1; done
if [ "$(cat $data.end 2>/dev/null)" = 0 ]; then sha256sum <$data; fi`, r.device, region, seconds))
}

// check fails the test unless the nodes read every acknowledged write.
func (r regions) check(ctx context.Context, t *testing.T, nodes ...*vm.Node) {
	t.Helper()
	for _, n := range nodes {
		for region, want := range r.sums {
			if want == "" {
				continue
			}
			if got := r.read(ctx, t, n, region, int(stepTimeout.Seconds())); got != want {
				t.Errorf("%s reads %q from region %d, want %q", n.Name(), got, region, want)
			}
		}
	}
}

// open keeps the device open for writing, as a hypervisor does. It returns an error if DRBD refuses that.
func (r regions) open(ctx context.Context, n *vm.Node) error {
	_, err := n.Shell(ctx,
		"exec 3<>"+r.device+"\nsetsid sleep infinity >/dev/null 2>&1 </dev/null &\necho $! >/run/holder")
	return err
}

// close undoes open, and waits until the node is Secondary.
func (r regions) close(ctx context.Context, t *testing.T, c cluster, n *vm.Node) {
	t.Helper()
	mustShell(ctx, t, n, "kill $(cat /run/holder)")
	c.awaitScript(ctx, t, n, n.Name()+" to be Secondary", `[ "$(drbdsetup role vol)" = Secondary ]`)
}
