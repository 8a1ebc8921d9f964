// Package guide runs the commands from the LINSTOR User's Guide in the guide's order, so that the procedures
// that users know keep working.
package guide

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/all"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const disk = 4 << 40

func TestGuide(t *testing.T) {
	requests := map[string]bool{}
	for _, file := range []string{"guide.txt", "beyond.txt"} {
		runFile(t, file, requests)
	}
	checkCompatibilityPage(t, requests)
}

// runFile runs each section of a file on its own cluster.
func runFile(t *testing.T, file string, requests map[string]bool) {
	text, err := os.ReadFile(filepath.Join("testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	line := 1
	for i, part := range strings.Split(string(text), "\n== ") {
		if i > 0 {
			title, rest, _ := strings.Cut(part, "\n")
			t.Run(title, func(t *testing.T) {
				t.Chdir(t.TempDir()) // reports are saved here
				synctest.Test(t, func(t *testing.T) {
					runSection(t, file, strings.Split(rest, "\n"), line+1, requests)
				})
			})
		}
		line += strings.Count(part, "\n") + 1
	}
}

// reader simulates a user who follows the guide.
type reader struct {
	*cluster.Cluster
	t     *testing.T
	file  string
	line  int
	hosts []string
	// command is the most recent command, and last is its output.
	command, last string
	// requests records all requests that were sent; mu guards it.
	mu       sync.Mutex
	requests map[string]bool
}

// readOnly matches commands that can be repeated until they show the expected output.
var readOnly = regexp.MustCompile(` (list|l|list-properties)\b|^status$`)

func runSection(t *testing.T, file string, lines []string, first int, requests map[string]bool) {
	c := cluster.New(t, nil)
	c.Dir, c.Network = t.TempDir(), simhost.NewNetwork()
	r := &reader{Cluster: c, t: t, file: file, hosts: strings.Fields(lines[0]), requests: requests}
	fabric := simhost.NewFabric(c.Network)
	for _, name := range r.hosts {
		n := c.AddNode(name, 1<<30)
		n.Stop()
		n.DRBD.InstallProxy()
		simhost.NewLVM(n.Machine)
		simhost.NewCaches(n.Machine)
		simhost.NewNVMe(n.Machine, fabric)
		simhost.NewThrottles(n.Machine)
		for _, d := range []string{"/dev/vdb", "/dev/vdc", "/dev/vdd"} {
			n.Machine.AddDisk(d, d+" of "+name, disk)
		}
		n.Start(slog.New(slog.DiscardHandler))
	}
	c.StartController()
	defer c.Close()
	defer startPromoters(c, r.hosts)()
	for i, l := range lines[1:] {
		r.line = first + i + 1
		if l != "" && !strings.HasPrefix(l, "#") {
			r.step(l[:1], strings.TrimSpace(l[1:]))
		}
	}
}

// startPromoters installs systemd and resource agents on the simulated hosts and runs their promoters until
// end is called.
func startPromoters(c *cluster.Cluster, hosts []string) (end func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	tracker := simhost.NewServiceTracker()
	for _, name := range hosts {
		m := c.Node(name).Machine
		simhost.NewServices(m, tracker)
		wg.Go(func() {
			promoter.Run(ctx, promoter.Config{
				Host:      m.Process(),
				Targets:   c.Node(name).Targets,
				Log:       slog.New(slog.DiscardHandler),
				Node:      func(context.Context) string { return name },
				IsManaged: func(string) bool { return true },
			})
		})
	}
	return func() { cancel(); wg.Wait() }
}

func (r *reader) step(kind, text string) {
	switch kind {
	case "$", "?", "+":
		if where, words, ok := strings.Cut(text, ": "); ok && strings.HasPrefix(where, "on ") {
			r.runOnHosts(strings.TrimPrefix(where, "on "), words)
			return
		}
		if code := r.linstor(text); code != 0 {
			r.fail("exit code %d of %s\n%s", code, text, r.last)
		}
	case "-":
		command, reason, _ := strings.Cut(text, " ## ")
		if reason == "" {
			r.fail("%s: the reason why it does not work is missing", command)
		}
		if r.linstor(command) == 0 {
			r.fail("%s works now; remove its note %q", command, reason)
		}
	case ">":
		want := regexp.MustCompile(text)
		for wait := time.Second; !want.MatchString(r.last) && readOnly.MatchString(r.command) &&
			wait < time.Minute; wait *= 4 {
			time.Sleep(wait) // simulated time
			r.linstor(r.command)
		}
		if !want.MatchString(r.last) {
			r.fail("no %q in\n%s", text, r.last)
		}
	case ".":
		d, err := time.ParseDuration(text)
		if err != nil {
			r.fail("%v", err)
		}
		time.Sleep(d) // simulated time
	default:
		r.fail("unknown line prefix %q", kind)
	}
}

func (r *reader) fail(format string, args ...any) {
	r.t.Helper()
	r.t.Errorf("%s:%d: %s", r.file, r.line, fmt.Sprintf(format, args...))
}

// lvmFilter is the device filter that the simulated LVM requires.
const lvmFilter = `devices { filter=["r|^/dev/drbd.*|"] }`

// runOnHosts runs an LVM command directly on the named host, or on all hosts.
func (r *reader) runOnHosts(where, words string) {
	tool, args, _ := strings.Cut(words, " ")
	for _, name := range r.hosts {
		if where != "all" && where != name {
			continue
		}
		if _, err := hostio.RunChecked(r.t.Context(), r.Node(name).Machine,
			hostio.Command(append([]string{tool, "--config", lvmFilter}, strings.Fields(args)...)...)); err != nil {
			r.fail("%s: %v", name, err)
		}
	}
}

var word = regexp.MustCompile(`'[^']*'|\S+`)

// linstor runs the CLI and returns its exit code.
func (r *reader) linstor(command string) int {
	var out bytes.Buffer
	words := word.FindAllString(command, -1)
	for i := range words {
		words[i] = strings.Trim(words[i], "'")
	}
	app := &cli.App{Prog: "linstor", Version: "linstor-client 1.0.0", Commands: all.Commands(), Env: cli.Env{
		Out:          &out,
		Err:          &out,
		In:           strings.NewReader("# written by hand\n"),
		Getenv:       func(string) string { return "" },
		Width:        200,
		Now:          time.Now,
		Sleep:        time.Sleep,
		Files:        cli.Files{Root: filepath.Join(r.t.TempDir(), "none")},
		ReadPassword: func(string) (string, error) { return "correct horse", nil },
		Edit:         func(b []byte) ([]byte, error) { return append(b, "# written by hand\n"...), nil },
		LookupHost:   func(string) ([]string, error) { return []string{"10.0.0.1"}, nil },
		Transport:    directTransport{r},
	}}
	code := app.Run(context.Background(), append([]string{"--no-color"}, words...))
	r.command, r.last = command, out.String()
	return code
}

// directTransport passes requests to the controller without a network.
type directTransport struct{ *reader }

func (s directTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	in := req.Clone(req.Context())
	in.RequestURI, in.RemoteAddr = req.URL.RequestURI(), "192.0.2.1:1234"
	if in.Body == nil {
		in.Body = http.NoBody
	}
	s.mu.Lock()
	s.requests[req.Method+" "+req.URL.Path] = true
	s.mu.Unlock()
	w := httptest.NewRecorder()
	s.Controller().API().ServeHTTP(w, in)
	resp := w.Result()
	resp.Request = req
	resp.Body = io.NopCloser(w.Body)
	return resp, nil
}
