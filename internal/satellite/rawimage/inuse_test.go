package rawimage

import (
	"bytes"
	"errors"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/test/tools"
)

// TestOpenVolumeIsRefused uses a process that, like a hypervisor, does not open the device exclusively.
func TestOpenVolumeIsRefused(t *testing.T) {
	tools.Need(t, "losetup")
	data := bytes.Repeat([]byte{7}, mib)
	j := newJob(t, data)
	write(t, j.File, []byte("image"))
	out, err := exec.Command("losetup", "--find", "--show", j.Device).Output()
	if err != nil {
		t.Fatal(err)
	}
	j.Device, j.Force = strings.TrimSpace(string(out)), true
	defer func() { _ = exec.Command("losetup", "--detach", j.Device).Run() }()
	device, err := os.Open(j.Device)
	if err != nil {
		t.Fatal(err)
	}
	user := exec.Command("sleep", "infinity")
	user.Stdin = device
	if err := errors.Join(user.Start(), device.Close()); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = user.Process.Kill(), user.Wait() }()
	for _, err := range []error{j.Import(t.Context()), j.Export(t.Context())} {
		if err == nil || !strings.Contains(err.Error(), "in use by process") {
			t.Errorf("got %v", err)
		}
	}
	expect(t, j.Device, data)
}
