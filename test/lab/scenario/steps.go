package scenario

import (
	"context"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// mustRun runs a command and returns its trimmed output. It fails the test if the command fails.
func mustRun(ctx context.Context, t *testing.T, n *vm.Node, argv ...string) string {
	t.Helper()
	out, err := n.Run(ctx, argv...)
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(out)
}

// mustShell runs a shell script and returns its trimmed output. It fails the test if the script fails.
func mustShell(ctx context.Context, t *testing.T, n *vm.Node, text string) string {
	t.Helper()
	out, err := n.Shell(ctx, text)
	if err != nil {
		t.Fatalf("%v\noutput so far:\n%s", err, out)
	}
	return strings.TrimSpace(out)
}

// shellOnAll runs a script on all VMs in parallel. The script can use $HOSTNAME to identify the VM.
func shellOnAll(ctx context.Context, t *testing.T, l *vm.Lab, text string) {
	t.Helper()
	err := l.Each(ctx, func(ctx context.Context, n *vm.Node) error {
		_, err := n.Shell(ctx, text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// noError fails the test if err is not nil.
func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// thinPool creates a volume group with a thin pool on the first data disk.
const thinPool = `
vgcreate -qq vg /dev/disk/by-id/virtio-$(hostname)-data1
lvcreate -qq --type thin-pool --zero n -L 1G -n pool vg
udevadm settle || udevadm settle # a busy udevd can drop the control connection
`
