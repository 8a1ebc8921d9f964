package ha

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-storage/holdfast/test/tools"
)

// startTang serves a Tang key server as its systemd socket does, with one process per connection.
func startTang(t *testing.T, isDown *atomic.Bool) (url string) {
	keys := t.TempDir()
	if out, err := exec.Command("/usr/libexec/tangd-keygen", keys).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for conn, err := l.AcceptTCP(); err == nil; conn, err = l.AcceptTCP() {
			if socket, err := conn.File(); err == nil {
				if !isDown.Load() {
					cmd := exec.Command("/usr/libexec/tangd", keys)
					cmd.Stdin, cmd.Stdout = socket, socket
					_ = cmd.Run() // the client reports a failure
				}
				_ = socket.Close()
			}
			_ = conn.Close()
		}
	}()
	return "http://" + l.Addr().String()
}

// TestStandbysUnlockWithTang uses the commands of the encryption guide.
func TestStandbysUnlockWithTang(t *testing.T) {
	tools.Need(t, "clevis", "/usr/libexec/tangd")
	var isDown atomic.Bool
	encrypt := exec.Command("clevis", "encrypt", "tang", fmt.Sprintf(`{"url":%q}`, startTang(t, &isDown)), "-y")
	encrypt.Stdin = strings.NewReader("hush, hush\n")
	sealed, err := encrypt.Output()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "passphrase.jwe")
	if err := os.WriteFile(file, sealed, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOLDFAST_ENCRYPT_PASSPHRASE_COMMAND", `["/bin/sh", "-c", "clevis decrypt <`+file+`"]`)
	c := newCluster(t, "127.0.0")
	c.startMembers()
	awaitText := func(i int, path, text string) {
		t.Helper()
		c.eventually(text+" in "+path, func() bool { return strings.Contains(c.get(i, path), text) })
	}
	leader := c.awaitStandbys()
	awaitText(leader, "/v1/encryption/passphrase", `"unlocked"`)

	isDown.Store(true)
	c.kill(leader)
	successor := c.awaitLeader()
	awaitText(successor, "/v1/status", "encrypt.passphrase_command failed")
	awaitText(successor, "/v1/encryption/passphrase", `"locked"`)
	isDown.Store(false)
	awaitText(successor, "/v1/encryption/passphrase", `"unlocked"`)
	for i := range controllerCount {
		log, err := os.ReadFile(filepath.Join(c.dir, c.host(i)+".log"))
		if err != nil || strings.Contains(string(log), "hush") {
			t.Errorf("the log of %s: %s, %v", c.host(i), log, err)
		}
	}
}
