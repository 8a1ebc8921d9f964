package simhost

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// recordedOutput returns the recorded output of a real tool. The recordings of DRBD are stored with the DRBD
// layer.
func recordedOutput(t *testing.T, name string) []byte {
	t.Helper()
	dir := "../../internal/satellite/layer/drbd/testdata/recorded"
	if strings.HasPrefix(name, "cryptsetup") {
		dir = "testdata"
	}
	data, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// runWithStdin runs a command with the given standard input.
func runWithStdin(t *testing.T, m *Machine, in string, argv ...string) hostio.Result {
	t.Helper()
	res, err := m.Run(bg, hostio.Cmd{Argv: argv, Stdin: []byte(in)})
	if err != nil {
		t.Fatal(err)
	}
	return res
}

// wantExit checks the exit code of a command.
func wantExit(t *testing.T, code int, res hostio.Result) {
	t.Helper()
	if res.ExitCode != code {
		t.Fatalf("exit code %d, want %d: %s%s", res.ExitCode, code, res.Stdout, res.Stderr)
	}
}

// runLVM runs an LVM command with the mandatory device filter.
func runLVM(t *testing.T, m *Machine, tool string, args ...string) hostio.Result {
	t.Helper()
	return runCmd(t, m, append([]string{tool, "--config", `devices { filter=["r|^/dev/drbd.*|"] }`}, args...)...)
}

const luksName = "Linstor-Crypt-web_00000"

func newFormattedLUKS(t *testing.T) (*Machine, *LUKS) {
	t.Helper()
	m := NewMachine("n1")
	m.AddDisk("/dev/vdb", "b", 1<<30)
	if err := NewLVM(m).AddVG("vg", "/dev/vdb"); err != nil {
		t.Fatal(err)
	}
	l := NewLUKS(m)
	wantExit(t, 0, runLVM(t, m, "lvcreate", "--yes", "--name", "web_00000", "--size", "131072k", "vg"))
	wantExit(t, 0, runWithStdin(t, m, "key one", "cryptsetup", "--batch-mode", "luksFormat", "--type", "luks2",
		"--pbkdf-memory", "262144", "--key-file", "-", "/dev/vg/web_00000"))
	return m, l
}

func openLUKS(t *testing.T, m *Machine, key string) hostio.Result {
	t.Helper()
	return runWithStdin(t, m, key, "cryptsetup", "open", "--tries", "1", "--key-file=-", "/dev/vg/web_00000", luksName)
}

func TestLUKSLifecycle(t *testing.T) {
	m, _ := newFormattedLUKS(t)
	mustRun(t, m, "cryptsetup", "isLuks", "/dev/vg/web_00000")
	if got := mustRun(t, m, "blkid", "-p", "-o", "export", "/dev/vg/web_00000"); !strings.Contains(got,
		"TYPE=crypto_LUKS") {
		t.Errorf("blkid: %s", got)
	}
	wantExit(t, 2, openLUKS(t, m, "wrong"))
	wantExit(t, 1, openLUKS(t, m, ""))
	wantExit(t, 0, openLUKS(t, m, "key one"))
	wantExit(t, 5, openLUKS(t, m, "key one"))
	wantExit(t, 5, runWithStdin(t, m, "key one", "cryptsetup", "open", "--key-file=-", "/dev/vg/web_00000", "other"))
	dev := "/dev/mapper/" + luksName
	if got := m.DeviceSize(dev); got != (128-16)<<20 {
		t.Errorf("size %d", got)
	}
	wantExit(t, 5, runWithStdin(t, m, "key", "cryptsetup", "luksFormat", "/dev/vg/web_00000", "--key-file", "-"))
	wantExit(t, 5, runLVM(t, m, "lvremove", "--yes", "vg/web_00000"))
	if got := mustRun(t, m, "cryptsetup", "status", luksName); !strings.Contains(got,
		"device:  /dev/mapper/vg-web_00000\n") || !strings.Contains(got, "size:    229376 sectors") {
		t.Errorf("status: %s", got)
	}
	if err := m.HoldOpen(dev); err != nil {
		t.Fatal(err)
	}
	wantExit(t, 5, runCmd(t, m, "cryptsetup", "close", luksName))
	if err := m.Release(dev); err != nil {
		t.Fatal(err)
	}
	mustRun(t, m, "cryptsetup", "close", luksName)
	wantExit(t, 4, runCmd(t, m, "cryptsetup", "close", luksName))
	wantExit(t, 4, runCmd(t, m, "cryptsetup", "status", luksName))
}

// TestLUKSPreservesData checks that data written through the container is not visible on the backing device,
// survives a power loss, and is lost when the container is formatted again.
func TestLUKSPreservesData(t *testing.T) {
	m, _ := newFormattedLUKS(t)
	dev := "/dev/mapper/" + luksName
	wantExit(t, 0, openLUKS(t, m, "key one"))
	if err := m.WriteContent(dev, KeyUserData, "secret"); err != nil {
		t.Fatal(err)
	}
	mustRun(t, m, "mkfs.ext4", dev)
	if got := m.ReadContent("/dev/vg/web_00000", KeyUserData) + m.ReadContent("/dev/vg/web_00000",
		KeyFSType); got != "" {
		t.Errorf("visible on the backing device: %q", got)
	}
	m.PowerLoss(0)
	m.Restart()
	if m.DeviceSize(dev) >= 0 {
		t.Fatal("the container is open after a power loss")
	}
	wantExit(t, 4, openLUKS(t, m, "key one")) // the volume is not active
	wantExit(t, 0, runLVM(t, m, "lvchange", "--activate", "y", "vg/web_00000"))
	wantExit(t, 0, openLUKS(t, m, "key one"))
	if got := m.ReadContent(dev, KeyUserData) + m.ReadContent(dev, KeyFSType); got != "secretext4" {
		t.Errorf("after a power loss: %q", got)
	}
	mustRun(t, m, "cryptsetup", "close", luksName)
	wantExit(t, 0, runWithStdin(t, m, "key one", "cryptsetup", "luksFormat", "--key-file=-", "/dev/vg/web_00000"))
	wantExit(t, 0, openLUKS(t, m, "key one"))
	if got := m.ReadContent(dev, KeyUserData); got != "" {
		t.Errorf("after a new format: %q", got)
	}
}

func TestLUKSKeys(t *testing.T) {
	m, l := newFormattedLUKS(t)
	wantExit(t, 2, runWithStdin(t, m, "wrong\nkey two\n", "cryptsetup", "luksChangeKey", "/dev/vg/web_00000"))
	wantExit(t, 1, runWithStdin(t, m, "key one\n", "cryptsetup", "luksChangeKey", "/dev/vg/web_00000"))
	wantExit(t, 0, runWithStdin(t, m, "key one\nkey two\n", "cryptsetup", "luksChangeKey", "--pbkdf-memory", "262144",
		"/dev/vg/web_00000"))
	if l.UnlockedBy("/dev/vg/web_00000", "key one") || !l.UnlockedBy("/dev/vg/web_00000", "key two") {
		t.Error("the key was not changed")
	}
	wantExit(t, 2, runWithStdin(t, m, "key one", "cryptsetup", "open", "--test-passphrase", "--key-file=-",
		"/dev/vg/web_00000"))
	wantExit(t, 0, runWithStdin(t, m, "key two", "cryptsetup", "open", "--test-passphrase", "--key-file=-",
		"/dev/vg/web_00000"))
	// A key file is used verbatim, whereas a line is read without its newline.
	wantExit(t, 2, runWithStdin(t, m, "key two\n", "cryptsetup", "open", "--test-passphrase", "--key-file=-",
		"/dev/vg/web_00000"))
	wantExit(t, 0, runWithStdin(t, m, "key two\n", "cryptsetup", "open", "--test-passphrase", "/dev/vg/web_00000"))
	for _, r := range m.Commands() {
		if strings.Contains(r.String(), "key two") {
			t.Errorf("the command line %s contains a key", r)
		}
	}
}

func TestLUKSResize(t *testing.T) {
	m, _ := newFormattedLUKS(t)
	wantExit(t, 0, openLUKS(t, m, "key one"))
	wantExit(t, 0, runLVM(t, m, "lvextend", "--size", "262144k", "vg/web_00000"))
	dev := "/dev/mapper/" + luksName
	if got := m.DeviceSize(dev); got != 112<<20 {
		t.Errorf("size before resize %d", got)
	}
	wantExit(t, 1, runCmd(t, m, "cryptsetup", "resize", luksName)) // LUKS2 asks for the key
	wantExit(t, 2, runWithStdin(t, m, "wrong", "cryptsetup", "resize", "--key-file=-", luksName))
	wantExit(t, 0, runWithStdin(t, m, "key one", "cryptsetup", "resize", "--key-file=-", luksName))
	if got := m.DeviceSize(dev); got != 240<<20 {
		t.Errorf("size after resize %d", got)
	}
	m.ForgetCommands()
	wantExit(t, 0, runWithStdin(t, m, "key one", "cryptsetup", "resize", "--key-file=-", luksName))
	if got := m.Changes(); len(got) != 0 {
		t.Errorf("a resize to the same size changed something: %v", got)
	}
}

func TestLUKSErrors(t *testing.T) {
	m := NewMachine("n1")
	NewLUKS(m)
	m.AddDisk("/dev/vdb", "b", 1<<30)
	m.AddDisk("/dev/vdc", "c", 8<<20)
	wantExit(t, 1, runCmd(t, m, "cryptsetup", "isLuks", "/dev/vdb"))
	wantExit(t, 4, runCmd(t, m, "cryptsetup", "isLuks", "/dev/vdx"))
	wantExit(t, 1, runWithStdin(t, m, "k", "cryptsetup", "luksFormat", "--key-file=-", "/dev/vdc")) // too small
	wantExit(t, 4, runWithStdin(t, m, "k", "cryptsetup", "luksFormat", "--key-file=-", "/dev/vdx"))
	wantExit(t, 1, runWithStdin(t, m, "k", "cryptsetup", "open", "--key-file=-", "/dev/vdb", "x"))
	wantExit(t, 64, runWithStdin(t, m, "k", "cryptsetup", "open", "--guess", "/dev/vdb", "x"))
	res := runCmd(t, m, "cryptsetup", "luksDump", "/dev/vdb")
	if res.ExitCode != 1 || string(res.Stderr) != "Device /dev/vdb is not a valid LUKS device.\n" {
		t.Errorf("luksDump: %+v", res)
	}
}

func TestDMSetup(t *testing.T) {
	m, _ := newFormattedLUKS(t)
	wantExit(t, 0, openLUKS(t, m, "key one"))
	uuid := strings.TrimSpace(mustRun(t, m, "cryptsetup", "luksUUID", "/dev/vg/web_00000"))
	want := "0 229376 crypt aes-xts-plain64 :64:logon:cryptsetup:" + uuid + "-d0 0 253:0 32768\n"
	if got := mustRun(t, m, "dmsetup", "table", luksName); got != want {
		t.Errorf("table %q, want %q", got, want)
	}
	if got := mustRun(t, m, "dmsetup", "ls", "--target", "crypt"); got != luksName+"\t(253:1)\n" {
		t.Errorf("ls %q", got)
	}
	info := mustRun(t, m, "dmsetup", "info", "-c", "--noheadings", "-o", "name,uuid,open", luksName)
	if want := luksName + ":CRYPT-LUKS2-" + strings.ReplaceAll(uuid, "-", "") + "-" + luksName + ":0\n"; info != want {
		t.Errorf("info %q, want %q", info, want)
	}
	wantExit(t, 1, runCmd(t, m, "dmsetup", "info", "nosuch"))
}

func TestLUKSForeignContainerIsGuarded(t *testing.T) {
	m := NewMachine("n1")
	m.AddDisk("/dev/vdb", "b", 1<<30)
	if err := NewLUKS(m).AddForeignContainer("/dev/vdb", "theirs", "k"); err != nil {
		t.Fatal(err)
	}
	if got := m.ModifiedForeignObjects(); len(got) != 0 {
		t.Fatalf("ModifiedForeignObjects() = %v before any change", got)
	}
	mustRun(t, m, "cryptsetup", "close", "theirs")
	mustRun(t, m, "wipefs", "--all", "/dev/vdb")
	if got := m.ModifiedForeignObjects(); len(got) != 2 {
		t.Errorf("ModifiedForeignObjects() = %v, want the header and the mapping", got)
	}
}

// TestLUKSMatchesRealOutput compares the output of luksDump with recorded real output. The JSON must have the
// same fields, and the text must have the same line labels.
func TestLUKSMatchesRealOutput(t *testing.T) {
	m, _ := newFormattedLUKS(t)
	var want, got any
	for data, to := range map[string]*any{string(recordedOutput(t, "cryptsetup-luksDump.json")): &want,
		mustRun(t, m, "cryptsetup", "luksDump", "--dump-json-metadata", "/dev/vg/web_00000"): &got} {
		if err := json.Unmarshal([]byte(data), to); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(shape(want), shape(got)); diff != "" {
		t.Errorf("JSON (-real +model):\n%s", diff)
	}
	var labels []string
	for line := range strings.Lines(string(recordedOutput(t, "cryptsetup-luksDump.txt"))) {
		labels = append(labels, strings.TrimSpace(strings.SplitN(line, ":", 2)[0]))
	}
	for line := range strings.Lines(mustRun(t, m, "cryptsetup", "luksDump", "/dev/vg/web_00000")) {
		if label := strings.TrimSpace(strings.SplitN(line, ":", 2)[0]); !slices.Contains(labels, label) {
			t.Errorf("a line that the real tool does not print: %q", line)
		}
	}
}

// shape returns the structure of a JSON value: its keys and the types of its values.
func shape(v any) any {
	switch v := v.(type) {
	case map[string]any:
		out := map[string]any{}
		for k, x := range v {
			out[k] = shape(x)
		}
		return out
	case []any:
		if len(v) == 0 {
			return []any{}
		}
		return []any{shape(v[0])}
	case string:
		return "string"
	case float64:
		return "number"
	case bool:
		return "bool"
	}
	return nil
}
