// Package dbserver starts real database servers for the duration of a test. Each server runs as an
// unprivileged user in a temporary directory. To save time, the servers are configured so that their data
// survives a crash of the server but not of the host.
package dbserver

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/tools"
)

// Server is a database server that runs until the test ends.
type Server struct {
	// Addr is HOST:PORT.
	Addr string
	// Dir is the server's working directory.
	Dir string
	// Backend is the server that stores this server's data, or nil if the data is in Dir.
	Backend *Server
	t       testing.TB
	argv    []string
	cmd     *exec.Cmd
	// checkReady returns nil once the server is ready.
	checkReady func(context.Context, *Server) error
}

// Start starts the server, or restarts it after Kill.
func (s *Server) Start() {
	s.t.Helper()
	log, err := os.Create(filepath.Join(s.Dir, "log"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close()
	s.cmd = exec.Command(s.argv[0], s.argv[1:]...)
	s.cmd.Stdout, s.cmd.Stderr = log, log
	s.cmd.Dir, s.cmd.SysProcAttr = s.Dir, unprivilegedAttr(s.t)
	s.cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	if err := s.cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for {
		err := s.checkReady(ctx, s)
		if err == nil {
			return
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			text, _ := os.ReadFile(log.Name())
			s.t.Fatalf("%s failed to start: %v\n%s", s.argv[0], err, text)
		}
	}
}

// Kill kills the server with SIGKILL to simulate a crash.
func (s *Server) Kill() {
	if s.cmd == nil {
		return
	}
	_ = s.cmd.Process.Kill()
	_ = s.cmd.Wait()
	s.cmd = nil
}

// Signal sends a signal to the server's main process, such as SIGSTOP to stall it.
func (s *Server) Signal(signal os.Signal) error { return s.cmd.Process.Signal(signal) }

// Configure replaces a file in the server's directory. Afterwards the files in the directory are owned by the
// server's user and readable only by that user.
func (s *Server) Configure(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	if os.Geteuid() != 0 {
		return
	}
	uid, gid := unprivilegedIDs(s.t)
	files, _ := filepath.Glob(filepath.Join(s.Dir, "*.*"))
	for _, f := range append(files, filepath.Join(s.Dir, name)) {
		if err := errors.Join(os.Chown(f, uid, gid), os.Chmod(f, 0o600)); err != nil {
			s.t.Fatal(err)
		}
	}
}

// unprivilegedAttr returns the attributes that run a process as an unprivileged user, because database
// servers refuse to run as root.
func unprivilegedAttr(t testing.TB) *syscall.SysProcAttr {
	t.Helper()
	if os.Geteuid() != 0 {
		return &syscall.SysProcAttr{}
	}
	uid, gid := unprivilegedIDs(t)
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
}

func unprivilegedIDs(t testing.TB) (uid, gid int) {
	t.Helper()
	u, err := user.Lookup("nobody")
	if err != nil {
		t.Fatal(err)
	}
	uid, err1 := strconv.Atoi(u.Uid)
	gid, err2 := strconv.Atoi(u.Gid)
	if err1 != nil || err2 != nil {
		t.Fatalf("the unprivileged user has an invalid UID %s or GID %s", u.Uid, u.Gid)
	}
	return uid, gid
}

// tempDir creates a directory that is owned by the server's user.
func tempDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "holdfast-db-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if os.Geteuid() == 0 {
		uid, gid := unprivilegedIDs(t)
		if err := os.Chown(dir, uid, gid); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// runCommand runs a command as the server's user.
func runCommand(t testing.TB, dir string, argv ...string) {
	t.Helper()
	c := exec.Command(argv[0], argv[1:]...)
	var out bytes.Buffer
	c.Stdout, c.Stderr, c.Dir, c.SysProcAttr = &out, &out, dir, unprivilegedAttr(t)
	c.Env = append(os.Environ(), "HOME="+dir, "LC_ALL=C")
	if err := c.Run(); err != nil {
		t.Fatalf("%s: %v\n%s", argv[0], err, out.String())
	}
}

// FreeAddr returns a local address with an unused port.
func FreeAddr(t testing.TB) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func portOf(addr string) string {
	_, p, _ := net.SplitHostPort(addr)
	return p
}

// findBinary returns the path of a binary, also searching Debian's PostgreSQL directories. It skips the test
// if the binary is not installed.
func findBinary(t testing.TB, name string) string {
	t.Helper()
	tools.SkipIfShort(t, "starts a database server")
	found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/" + name)
	slices.Sort(found)
	if len(found) > 0 {
		return found[len(found)-1]
	}
	if _, err := exec.LookPath("/usr/sbin/" + name); err == nil {
		return "/usr/sbin/" + name
	}
	tools.Need(t, name)
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// checkListening returns nil if the server accepts connections.
func checkListening(ctx context.Context, s *Server) error {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", s.Addr)
	if err != nil {
		return err
	}
	return c.Close()
}

func start(t testing.TB, s *Server) *Server {
	t.Helper()
	s.t = t
	if s.checkReady == nil {
		s.checkReady = checkListening
	}
	t.Cleanup(s.Kill)
	s.Start()
	return s
}

// Postgres starts PostgreSQL with the user "holdfast" and the password "secret".
func Postgres(t testing.TB, options ...string) *Server {
	t.Helper()
	initdb, postgres := findBinary(t, "initdb"), findBinary(t, "postgres")
	dir, addr := tempDir(t), FreeAddr(t)
	password := filepath.Join(dir, "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(dir, "data")
	runCommand(t, dir, initdb, "-D", data, "-U", "holdfast", "-A", "scram-sha-256", "--pwfile", password, "--no-sync",
		"--locale=C", "-E", "UTF8")
	argv := []string{postgres, "-D", data, "-h", "127.0.0.1", "-p", portOf(addr), "-k", dir, "-c", "fsync=off"}
	return start(t, &Server{Addr: addr, Dir: dir, argv: append(argv, options...)})
}

// MariaDB starts MariaDB with the user "holdfast" and the password "secret".
func MariaDB(t testing.TB, options ...string) *Server {
	t.Helper()
	install, server := findBinary(t, "mariadb-install-db"), findBinary(t, "mariadbd")
	dir, addr := tempDir(t), FreeAddr(t)
	data := filepath.Join(dir, "data")
	runCommand(t, dir, install, "--no-defaults", "--datadir="+data, "--auth-root-authentication-method=normal",
		"--skip-test-db", "--innodb-log-file-size=16M")
	grant := filepath.Join(dir, "grant.sql")
	text := "CREATE USER IF NOT EXISTS holdfast@'%' IDENTIFIED BY 'secret';\n" +
		"GRANT ALL ON *.* TO holdfast@'%' WITH GRANT OPTION;\n"
	if err := os.WriteFile(grant, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	argv := []string{server, "--no-defaults", "--datadir=" + data, "--bind-address=127.0.0.1", "--port=" + portOf(addr),
		"--socket=" + filepath.Join(dir, "socket"),
		"--init-file=" + grant, "--skip-name-resolve", "--innodb-log-file-size=16M", "--innodb-buffer-pool-size=32M",
		"--innodb-flush-log-at-trx-commit=2"}
	return start(t, &Server{Addr: addr, Dir: dir, argv: append(argv, options...)})
}

// Etcd starts a single-member etcd cluster.
func Etcd(t testing.TB, options ...string) *Server {
	t.Helper()
	etcd := findBinary(t, "etcd")
	dir, addr, peer := tempDir(t), FreeAddr(t), FreeAddr(t)
	url := "http://" + addr
	argv := []string{etcd, "--data-dir", filepath.Join(dir, "data"), "--listen-client-urls", url,
		"--advertise-client-urls", url,
		"--listen-peer-urls", "http://" + peer, "--initial-advertise-peer-urls", "http://" + peer, "--initial-cluster",
		fmt.Sprintf("default=http://%s", peer)}
	return start(t, &Server{Addr: addr, Dir: dir, argv: append(argv, options...)})
}
