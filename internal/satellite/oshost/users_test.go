//go:build linux

package oshost

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestFindOpenerIgnoresProbes(t *testing.T) {
	m := mount(t, "ext4", "rw")
	sleep, err := exec.LookPath("sleep")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"losetup", "qemu"} {
		program := filepath.Join(t.TempDir(), name)
		m.run("cp", sleep, program)
		device, err := os.Open(m.device)
		if err != nil {
			t.Fatal(err)
		}
		opener := exec.Command(program, "600")
		opener.Stdin = device
		if err := opener.Start(); err != nil {
			t.Fatal(err)
		}
		got := FindOpener(m.device)
		_, _, _ = opener.Process.Kill(), opener.Wait(), device.Close()
		if strings.Contains(got, name) != (name == "qemu") {
			t.Errorf("with %s, the opener is %q", name, got)
		}
	}
}
