package script

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	satserver "github.com/holdfast-storage/holdfast/internal/satellite/server"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// host is a simulated host with a real satellite that listens on a real port.
type host struct {
	name, addr, state string
	machine           *simhost.Machine
	lvm               *simhost.LVM
	drbd              *simhost.DRBD
	end               func()
}

// address allocates the address of a new host and exports it to the script as $IP_<name>.
func (w *world) address(ts *testscript.TestScript, name string) string {
	ip := w.net + strconv.Itoa(101+len(w.hosts)+len(w.strangers))
	ts.Setenv("IP_"+name, ip)
	return net.JoinHostPort(ip, strconv.Itoa(w.port))
}

// satelliteCmd is the script command "satellite".
func satelliteCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: satellite [-stop|-start] NAME...")
	}
	w := worldOf(ts)
	switch args[0] {
	case "-stop":
		for _, name := range args[1:] {
			w.host(ts, name).stop()
		}
	case "-start":
		for _, name := range args[1:] {
			ts.Check(w.host(ts, name).start(w))
		}
	default:
		for _, name := range args {
			ts.Check(w.newHost(ts, name).start(w))
		}
	}
}

const poolBytes = 100 << 30

func (w *world) newHost(ts *testscript.TestScript, name string) *host {
	h := &host{
		name:    name,
		addr:    w.address(ts, name),
		state:   filepath.Join(w.work, "state", name),
		machine: simhost.NewMachine(name),
	}
	h.machine.MakeDir("/pool")
	h.machine.MountFS("/pool", simhost.FileSystem{Type: "xfs", CapacityBytes: poolBytes, Reflink: true})
	if w.network != nil {
		h.drbd = simhost.NewDRBD(h.machine, w.network)
		h.drbd.InstallProxy()
		simhost.NewLUKS(h.machine)
	}
	w.hosts[name] = h
	return h
}

func (w *world) host(ts *testscript.TestScript, name string) *host {
	h, ok := w.hosts[name]
	if !ok {
		ts.Fatalf("there is no host %s", name)
	}
	return h
}

// start starts the satellite. It retries if the address is in use: a forked child of another script can hold
// the old listening socket until it calls exec.
func (h *host) start(w *world) error {
	var err error
	poll(10*time.Millisecond, func() bool {
		err = h.tryStart(w)
		return !errors.Is(err, syscall.EADDRINUSE)
	})
	return err
}

func (h *host) tryStart(w *world) error {
	h.machine.Restart()
	h.machine.MakeDir(h.state) // a copy saves its progress on the host
	ready, failed := make(chan struct{}), make(chan error, 1)
	cfg := satserver.Config{
		Listen:    h.addr,
		Node:      h.name,
		Host:      h.machine.Process(),
		Disks:     h.machine.Process(),
		StateDir:  h.state,
		ClaimTime: timeout,
		Workers:   2,
		Log:       w.log.With("node", h.name),
		Version:   "scripted",
		OnReady:   func(string) { close(ready) },
	}
	h.end = background(func(ctx context.Context) { failed <- satserver.Run(ctx, cfg) })
	select {
	case <-ready:
		return nil
	case err := <-failed:
		return fmt.Errorf("the satellite on %s has exited: %w", h.name, err)
	}
}

// stop kills the satellite.
func (h *host) stop() {
	if h.end == nil {
		return
	}
	h.machine.Crash()
	h.end()
	h.end = nil
}

// verbs holds the actions of the script command "host".
var verbs = map[string]func(h *host, args []string) (string, error){
	// unlink removes a file behind the satellite's back.
	"unlink": func(h *host, a []string) (string, error) { h.machine.Unlink(a[0]); return "", nil },
	// exists prints whether a file exists.
	"exists": func(h *host, a []string) (string, error) {
		_, exists := h.machine.File(a[0])
		return strconv.FormatBool(exists) + "\n", nil
	},
	// disk adds an empty disk with a size in GiB.
	"disk": func(h *host, a []string) (string, error) {
		gib, err := strconv.ParseInt(a[1], 10, 64)
		h.machine.AddDisk(a[0], "serial-"+filepath.Base(a[0]), gib<<30)
		return "", err
	},
	// lvm installs the LVM tools.
	"lvm": func(h *host, _ []string) (string, error) { h.lvm = simhost.NewLVM(h.machine); return "", nil },
	// vg creates a volume group on a disk.
	"vg": func(h *host, a []string) (string, error) { return "", h.lvm.AddVG(a[0], a[1]) },
	// fill fills /pool until only the given number of MiB is free.
	"fill": func(h *host, a []string) (string, error) {
		mib, err := strconv.ParseInt(a[0], 10, 64)
		h.machine.Fill("/pool", mib<<20)
		return "", err
	},
	// use opens a device as a user would; release closes it.
	"use":     func(h *host, a []string) (string, error) { return "", h.machine.HoldOpen(a[0]) },
	"release": func(h *host, a []string) (string, error) { return "", h.machine.Release(a[0]) },
	// write writes text to a device, and read prints it.
	"write": func(h *host, a []string) (string, error) {
		return "", h.machine.WriteContent(a[0], simhost.KeyUserData, a[1])
	},
	"read": func(h *host, a []string) (string, error) {
		return h.machine.ReadContent(a[0], simhost.KeyUserData) + "\n", nil
	},
	// faildisk fails the backing disk of a replicated volume.
	"faildisk": func(h *host, a []string) (string, error) { h.drbd.FailDisk(a[0], 0); return "", nil },
	// corrupt changes the data below a replicated volume.
	"corrupt": func(h *host, a []string) (string, error) { h.drbd.Corrupt(a[0], 0, "damaged"); return "", nil },
	// powerloss simulates a power failure, which keeps only synced data.
	"powerloss": func(h *host, _ []string) (string, error) { h.stop(); h.machine.PowerLoss(0); return "", nil },
	// disturbed lists the foreign objects that were modified.
	"disturbed": func(h *host, _ []string) (string, error) {
		return strings.Join(h.machine.ModifiedForeignObjects(), "\n"), nil
	},
}

// hostCmd is the script command "host".
func hostCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 || verbs[args[1]] == nil {
		ts.Fatalf("usage: host NAME VERB ARGS...")
	}
	out, err := verbs[args[1]](worldOf(ts).host(ts, args[0]), args[2:])
	ts.Check(err)
	fmt.Fprint(ts.Stdout(), out)
}

// networkCmd is the script command "network".
func networkCmd(ts *testscript.TestScript, neg bool, args []string) {
	n := worldOf(ts).network
	if neg || n == nil || len(args) == 0 {
		ts.Fatalf("usage: network cut|heal A B | hold|resync, in a replicated cluster")
	}
	switch {
	case args[0] == "cut" && len(args) == 3:
		n.Cut(args[1], args[2])
	case args[0] == "heal" && len(args) == 3:
		n.Heal(args[1], args[2])
	case args[0] == "hold":
		n.HoldResync(true)
	case args[0] == "resync":
		n.HoldResync(false)
		n.FinishResync()
	default:
		ts.Fatalf("unknown network command %v", args)
	}
}

// strangerKinds holds servers that are not satellites of this version.
var strangerKinds = map[string]func(ctx context.Context) http.Handler{
	// silent accepts requests and never responds.
	"silent": func(ctx context.Context) http.Handler {
		return http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			select {
			case <-ctx.Done():
			case <-r.Context().Done():
			}
		})
	},
	// newer is a satellite that no longer supports this protocol version.
	"newer": func(context.Context) http.Handler {
		refusal := link.Refuse("VERSION_MISMATCH", v1.ApiCallRc{
			RetCode:    v1.FailUnknownError,
			Message:    "The satellite speaks protocol versions 7 to 9 only.",
			Correction: "Update the controller.",
		}).ErrorResponse
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			w.WriteHeader(http.StatusConflict)
			_ = json.NewEncoder(w).Encode(refusal)
		})
	},
	// web is an unrelated HTTP server.
	"web": func(context.Context) http.Handler { return http.NotFoundHandler() },
}

// strangerCmd is the script command "stranger".
func strangerCmd(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 || strangerKinds[args[1]] == nil {
		ts.Fatalf("usage: stranger NAME KIND")
	}
	w := worldOf(ts)
	l, err := net.Listen("tcp", w.address(ts, args[0]))
	ts.Check(err)
	ctx, cancel := context.WithCancel(context.Background())
	srv := &http.Server{Handler: strangerKinds[args[1]](ctx)}
	stop := background(func(context.Context) { _ = srv.Serve(l) })
	w.strangers = append(w.strangers, func() { cancel(); _ = srv.Close(); stop() })
}
