// Package dbserver starts the real servers of the databases that a controller may use,
// in a temporary folder and as an unprivileged user, for the length of a test. What they
// write survives their death, but not that of the machine: that saves time.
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

// Server is a server that runs until the test ends.
type Server struct {
	// Addr is HOST:PORT.
	Addr string
	// Dir is the server's own folder.
	Dir string
	// Behind is the server that keeps this server's data; nil where they are in Dir.
	Behind *Server
	t      testing.TB
	argv   []string
	run    *exec.Cmd
	// answers tells whether the server is ready.
	answers func(context.Context, *Server) error
}

// Start starts the server, again after Kill.
func (s *Server) Start() {
	s.t.Helper()
	log, err := os.Create(filepath.Join(s.Dir, "log"))
	if err != nil {
		s.t.Fatal(err)
	}
	defer log.Close()
	s.run = exec.Command(s.argv[0], s.argv[1:]...)
	s.run.Stdout, s.run.Stderr = log, log
	s.run.Dir, s.run.SysProcAttr = s.Dir, unprivileged(s.t)
	s.run.SysProcAttr.Pdeathsig = syscall.SIGKILL
	if err := s.run.Start(); err != nil {
		s.t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for {
		err := s.answers(ctx, s)
		if err == nil {
			return
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			text, _ := os.ReadFile(log.Name())
			s.t.Fatalf("%s does not start: %v\n%s", s.argv[0], err, text)
		}
	}
}

// Kill ends the server as a power failure does.
func (s *Server) Kill() {
	if s.run == nil {
		return
	}
	_ = s.run.Process.Kill()
	_ = s.run.Wait()
	s.run = nil
}

// Signal sends a signal to the server's main process, such as SIGSTOP to stall it.
func (s *Server) Signal(signal os.Signal) error { return s.run.Process.Signal(signal) }

// Configure replaces one of the server's own files. All files in its folder then belong to
// the server's user, who alone can read them.
func (s *Server) Configure(name, text string) {
	s.t.Helper()
	if err := os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	if os.Geteuid() != 0 {
		return
	}
	uid, gid := nobody(s.t)
	files, _ := filepath.Glob(filepath.Join(s.Dir, "*.*"))
	for _, f := range append(files, filepath.Join(s.Dir, name)) {
		if err := errors.Join(os.Chown(f, uid, gid), os.Chmod(f, 0o600)); err != nil {
			s.t.Fatal(err)
		}
	}
}

// unprivileged lets a program run as nobody: database servers refuse to run as root.
func unprivileged(t testing.TB) *syscall.SysProcAttr {
	t.Helper()
	if os.Geteuid() != 0 {
		return &syscall.SysProcAttr{}
	}
	uid, gid := nobody(t)
	return &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}}
}

func nobody(t testing.TB) (uid, gid int) {
	t.Helper()
	u, err := user.Lookup("nobody")
	if err != nil {
		t.Fatal(err)
	}
	uid, err1 := strconv.Atoi(u.Uid)
	gid, err2 := strconv.Atoi(u.Gid)
	if err1 != nil || err2 != nil {
		t.Fatalf("user nobody has the identities %s and %s", u.Uid, u.Gid)
	}
	return uid, gid
}

// folder makes a folder that belongs to the server's user.
func folder(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "holdfast-db-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if os.Geteuid() == 0 {
		uid, gid := nobody(t)
		if err := os.Chown(dir, uid, gid); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// command runs a program as the server's user.
func command(t testing.TB, dir string, argv ...string) {
	t.Helper()
	c := exec.Command(argv[0], argv[1:]...)
	var out bytes.Buffer
	c.Stdout, c.Stderr, c.Dir, c.SysProcAttr = &out, &out, dir, unprivileged(t)
	c.Env = append(os.Environ(), "HOME="+dir, "LC_ALL=C")
	if err := c.Run(); err != nil {
		t.Fatalf("%s: %v\n%s", argv[0], err, out.String())
	}
}

// FreeAddr is an address of this host that nobody listens on.
func FreeAddr(t testing.TB) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

func port(addr string) string {
	_, p, _ := net.SplitHostPort(addr)
	return p
}

// program finds a program, also where Debian keeps those of PostgreSQL; it skips the test
// where there is none.
func program(t testing.TB, name string) string {
	t.Helper()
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

// listening tells whether somebody accepts connections.
func listening(ctx context.Context, s *Server) error {
	c, err := new(net.Dialer).DialContext(ctx, "tcp", s.Addr)
	if err != nil {
		return err
	}
	return c.Close()
}

func start(t testing.TB, s *Server) *Server {
	t.Helper()
	s.t = t
	if s.answers == nil {
		s.answers = listening
	}
	t.Cleanup(s.Kill)
	s.Start()
	return s
}

// Postgres starts PostgreSQL. Its user is holdfast, with the password secret.
func Postgres(t testing.TB, options ...string) *Server {
	t.Helper()
	initdb, postgres := program(t, "initdb"), program(t, "postgres")
	dir, addr := folder(t), FreeAddr(t)
	password := filepath.Join(dir, "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	data := filepath.Join(dir, "data")
	command(t, dir, initdb, "-D", data, "-U", "holdfast", "-A", "scram-sha-256", "--pwfile", password, "--no-sync", "--locale=C", "-E", "UTF8")
	argv := []string{postgres, "-D", data, "-h", "127.0.0.1", "-p", port(addr), "-k", dir, "-c", "fsync=off"}
	return start(t, &Server{Addr: addr, Dir: dir, argv: append(argv, options...)})
}

// MariaDB starts MariaDB. Its user is holdfast, with the password secret.
func MariaDB(t testing.TB, options ...string) *Server {
	t.Helper()
	install, server := program(t, "mariadb-install-db"), program(t, "mariadbd")
	dir, addr := folder(t), FreeAddr(t)
	data := filepath.Join(dir, "data")
	command(t, dir, install, "--no-defaults", "--datadir="+data, "--auth-root-authentication-method=normal", "--skip-test-db", "--innodb-log-file-size=16M")
	grant := filepath.Join(dir, "grant.sql")
	text := "CREATE USER IF NOT EXISTS holdfast@'%' IDENTIFIED BY 'secret';\nGRANT ALL ON *.* TO holdfast@'%' WITH GRANT OPTION;\n"
	if err := os.WriteFile(grant, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	argv := []string{server, "--no-defaults", "--datadir=" + data, "--bind-address=127.0.0.1", "--port=" + port(addr), "--socket=" + filepath.Join(dir, "socket"),
		"--init-file=" + grant, "--skip-name-resolve", "--innodb-log-file-size=16M", "--innodb-buffer-pool-size=32M", "--innodb-flush-log-at-trx-commit=2"}
	return start(t, &Server{Addr: addr, Dir: dir, argv: append(argv, options...)})
}

// Etcd starts etcd with one member.
func Etcd(t testing.TB, options ...string) *Server {
	t.Helper()
	etcd := program(t, "etcd")
	dir, addr, peer := folder(t), FreeAddr(t), FreeAddr(t)
	url := "http://" + addr
	argv := []string{etcd, "--data-dir", filepath.Join(dir, "data"), "--listen-client-urls", url, "--advertise-client-urls", url,
		"--listen-peer-urls", "http://" + peer, "--initial-advertise-peer-urls", "http://" + peer, "--initial-cluster", fmt.Sprintf("default=http://%s", peer)}
	return start(t, &Server{Addr: addr, Dir: dir, argv: append(argv, options...)})
}
