package torture

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/test/dbserver"
	"github.com/holdfast-storage/holdfast/test/s3"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// Ports are below the ephemeral range, so that a restarted daemon finds its port free.
const (
	apiPort       = 23370
	satellitePort = 23366
	s3Port        = 23390
)

// host is a cluster on this machine: the real binaries, file pools on ext4 and XFS, and an S3 server.
type host struct {
	t   *testing.T
	dir string
	// address is the loopback address of the controller and the S3 server.
	address    string
	api        *client.Client
	database   *dbserver.Server // nil for SQLite
	controller *daemon
	nodes      map[string]*hostNode
}

type hostNode struct {
	dir       string
	satellite *daemon
	link      *link
}

func (n *hostNode) pool() string { return filepath.Join(n.dir, "mnt", "pool") }

func (n *hostNode) copyPool() string { return filepath.Join(n.dir, "mnt", "copies") }

func hostAddress() string { return fmt.Sprintf("127.77.%d.1", os.Getpid()%250) }

// startHost starts a cluster. The *.log files in the returned directory are kept if the test fails.
func startHost(t *testing.T, binaries, store string) (bed Testbed, logs string) {
	tools.Need(t, "losetup", "mkfs.ext4", "mkfs.xfs", "fallocate", "etcd")
	h := &host{
		t:       t,
		dir:     t.TempDir(),
		address: hostAddress(),
		nodes:   map[string]*hostNode{},
	}
	h.must(`mkdir $1/bin; cp "$2"/holdfast{,-controller,-satellite} $1/bin`, h.dir, binaries)
	t.Cleanup(h.keepLogs)
	h.startController(store)
	h.startBucket()
	names := []string{"n1", "n2", "n3"}
	for i, fileSystem := range []string{"ext4", "xfs", "ext4"} {
		h.startNode(names[i], i, fileSystem)
	}
	t.Cleanup(h.showCluster)
	return Testbed{API: h.api, Nodes: names, Leftovers: h.leftovers, Faults: h.faults(names), Timeout: 2 * time.Minute,
		DeadDisk: Fault{Name: "dead disk", Nodes: names, Inject: h.hidePool},
		Connect: func(token string) (*client.Client, error) {
			return client.New(client.Config{Controllers: []string{fmt.Sprint(h.address, ":", apiPort)}, Token: token})
		},
		LockedRemote: "locked", ExportDatabase: h.exportDatabase, ImportDatabase: h.importDatabase,
		Shell: func(ctx context.Context, _, script string, stdin []byte) ([]byte, error) {
			return shell(ctx, script, stdin)
		},
		CLI: func(ctx context.Context, stdin string, args ...string) error {
			return errorOf(h.cli(ctx, stdin, args...))
		}}, h.dir
}

func shell(ctx context.Context, script string, stdin []byte, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "bash", append([]string{"-euo", "pipefail", "-c", script, "bash"}, args...)...)
	var stderr bytes.Buffer
	cmd.Stdin, cmd.Stderr, cmd.WaitDelay = bytes.NewReader(stdin), &stderr, time.Second
	out, err := cmd.Output()
	if err != nil {
		return out, fmt.Errorf("%q: %w: %s", script, err, stderr.String())
	}
	return out, nil
}

func (h *host) must(script string, args ...string) {
	h.t.Helper()
	h.check(errorOf(shell(context.Background(), script, nil, args...)))
}

func (h *host) check(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(detailedMessage(err))
	}
}

// eventually retries a step of the setup until the daemons that it needs have started.
func (h *host) eventually(what string, step func(context.Context) error) {
	h.t.Helper()
	h.check((&run{Testbed: Testbed{Timeout: time.Minute}}).await(h.t.Context(), what, step))
}

func (h *host) cli(ctx context.Context, stdin string, args ...string) ([]byte, error) {
	script := fmt.Sprintf(`LS_BEARER_TOKEN_FILE=%[1]s/auth.json %[1]s/bin/holdfast --no-color --controllers %s:%d "$@"`,
		h.dir, h.address, apiPort)
	out, err := shell(ctx, script, []byte(stdin), args...)
	if err != nil {
		err = fmt.Errorf("%w%s", err, out)
	}
	return out, err
}

func (h *host) startController(store string) {
	database := fmt.Sprintf("path = %q", h.dir+"/holdfast.db")
	if store == "etcd" {
		h.database = dbserver.Etcd(h.t)
		database += fmt.Sprintf("\nconnection_url = %q", "etcd://"+h.database.Addr)
	}
	listen := func(port int) string { return fmt.Sprintf("listen_addr = %q\nport = %d", h.address, port) }
	config := fmt.Sprintf("[http]\n%s\n[https]\n%s\n[db]\n%s\n[access]\ntoken_file = %q\n",
		listen(apiPort), listen(apiPort+1), database, h.dir+"/auth.json")
	h.check(os.WriteFile(h.dir+"/linstor.toml", []byte(config), 0o600))
	h.controller = startDaemon(h.t, h.dir+"/controller.log", []string{"MASTER_PASSPHRASE=torture"},
		h.dir+"/bin/holdfast-controller", "-c", h.dir, "--logs", h.dir+"/log")
	h.eventually("start the controller", func(ctx context.Context) error {
		token, err := os.ReadFile(h.dir + "/auth.json")
		if err != nil {
			return err
		}
		address := fmt.Sprintf("%s:%d", h.address, apiPort)
		if h.api, err = client.New(client.Config{
			Controllers: []string{address},
			Token:       client.ParseToken(token),
		}); err != nil {
			return err
		}
		return errorOf(h.api.Status(ctx))
	})
}

func (h *host) startBucket() {
	server, err := s3.BuildServer(h.t.Context(), h.dir+"/bin")
	h.check(err)
	h.must(`mkdir -p $1/s3/backups $1/versions`, h.dir)
	address := fmt.Sprintf("%s:%d", h.address, s3Port)
	startDaemon(h.t, h.dir+"/s3.log", []string{"ROOT_ACCESS_KEY=access", "ROOT_SECRET_KEY=secret-key"},
		server, "--quiet", "--port", address, "posix", "--versioning-dir", h.dir+"/versions", h.dir+"/s3")
	h.eventually("create the remote", func(ctx context.Context) error {
		return errorOf(h.api.Remotes.CreateS3(ctx, v1.S3Remote{RemoteName: Remote, Endpoint: "http://" + address,
			Bucket: "backups", Region: "us-east-1", AccessKey: "access", SecretKey: "secret-key", UsePathStyle: true}))
	})
	admin, err := s3.NewClient(address)
	h.check(err)
	h.check(admin.MakeBucket(h.t.Context(), "locked", minio.MakeBucketOptions{ObjectLocking: true}))
	h.check(errorOf(h.cli(h.t.Context(), "", "remote", "generate-key", h.dir+"/key")))
	h.check(errorOf(h.cli(h.t.Context(), "", "remote", "create", "s3", "locked", "http://"+address, "locked",
		"us-east-1", "access", "secret-key", "--lock-days", "1", "--encryption-key-file", h.dir+"/key")))
}

// mountPool creates a file system in an image and mounts it; unmountPool also detaches the volumes
// that a failed run has left in it.
const (
	mountPool = `mkdir -p $1/mnt; truncate -s 1G $1/disk; mkfs.$2 -q $1/disk; mount -o loop $1/disk $1/mnt; ` +
		`mkdir $1/mnt/pool $1/mnt/copies`

	unmountPool = `losetup --list --noheadings --output NAME,BACK-FILE | while read -r device file _; do
	case $file in $1/mnt/*) losetup --detach $device ;; esac
done
umount --lazy $1/mnt`
)

func (h *host) startNode(name string, index int, fileSystem string) {
	n := &hostNode{dir: filepath.Join(h.dir, name)}
	h.nodes[name] = n
	h.must(mountPool, n.dir, fileSystem)
	h.t.Cleanup(func() { h.must(unmountPool, n.dir) })
	h.must(slowTools, n.dir)
	config := fmt.Sprintf("[satellite]\nwrite_token = false\nstate_directory = %q\n", n.dir+"/state")
	h.check(os.WriteFile(n.dir+"/linstor_satellite.toml", []byte(config), 0o600))
	address := fmt.Sprint(h.address, index)
	n.satellite = startDaemon(h.t, h.dir+"/"+name+".log", []string{"PATH=" + n.dir + "/tools:" + os.Getenv("PATH")},
		h.dir+"/bin/holdfast-satellite", "-c", n.dir, "--logs", n.dir+"/log",
		"--bind-address", address, "--port", fmt.Sprint(satellitePort+1), "--override-node-name", name)
	n.link = startLink(h.t, fmt.Sprint(address, ":", satellitePort), fmt.Sprint(address, ":", satellitePort+1))
	h.check(errorOf(h.cli(h.t.Context(), "", "node", "create", name, address, "--port", fmt.Sprint(satellitePort))))
	h.eventually("connect to "+name, func(ctx context.Context) error {
		node, err := h.api.Nodes.Get(ctx, name)
		if err == nil && node.ConnectionStatus != "ONLINE" {
			err = fmt.Errorf("it is %s", node.ConnectionStatus)
		}
		return err
	})
	h.check(errorOf(h.cli(h.t.Context(), "", "storage-pool", "create", "filethin", name, Pool, n.pool())))
	h.check(errorOf(h.cli(h.t.Context(), "", "storage-pool", "create", "filethin", name, CopyPool, n.copyPool())))
}

func (h *host) leftovers(ctx context.Context) ([]string, error) {
	roots := []string{h.dir + "/s3/backups"}
	for _, n := range h.nodes {
		roots = append(roots, n.pool(), n.copyPool())
	}
	var out []string
	for _, root := range roots {
		err := filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && !entry.IsDir() {
				out = append(out, path)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	loops, err := shell(ctx, "losetup --list --noheadings --output BACK-FILE", nil)
	for line := range strings.Lines(string(loops)) {
		if strings.HasPrefix(line, h.dir) && strings.Contains(line, "/mnt/") {
			out = append(out, "loop device of "+line)
		}
	}
	return out, err
}

// showCluster prints the cluster's view of a failed run.
func (h *host) showCluster() {
	if !h.t.Failed() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	for _, command := range []string{"status", "volume list", "snapshot list", "backup list " + Remote} {
		out, err := h.cli(ctx, "", strings.Fields(command)...)
		h.t.Logf("holdfast %s: %v\n%s", command, err, out)
	}
}

// keepLogs prints the end of each log of a failed run, and keeps the complete logs.
func (h *host) keepLogs() {
	if !h.t.Failed() {
		return
	}
	out, err := shell(context.Background(), `cd $1; kept=$(mktemp -d -t holdfast-torture.XXXXXX); cp *.log $kept
tail -n 40 *.log; echo "The complete logs are in $kept"`, nil, h.dir)
	h.t.Logf("%s (%v)", out, err)
}
