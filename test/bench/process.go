package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store/sqlite"
	"github.com/holdfast-storage/holdfast/test/dbfill"
)

func freePort() int {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		exitOnFailure{}.Fatalf("find a free port: %v", err)
	}
	defer l.Close()
	return l.Addr().(*net.TCPAddr).Port
}

// fill creates a database with the given number of resource definitions and replicas per definition.
func fill(path string, definitions, replicas int) {
	ctx := context.Background()
	db, err := sqlite.Open(ctx, path, slog.New(slog.DiscardHandler))
	if err != nil {
		exitOnFailure{}.Fatalf("open the database: %v", err)
	}
	defer db.Close()
	dbfill.Fill(ctx, exitOnFailure{}, db, definitions, replicas)
}

// daemon starts a binary and returns its command and a function that stops it.
func (b *bench) daemon(name string, args ...string) (*exec.Cmd, func()) {
	cmd := exec.Command(filepath.Join(b.bin, name), args...)
	var out bytes.Buffer
	cmd.Stderr, cmd.Stdout = &out, &out
	if err := cmd.Start(); err != nil {
		exitOnFailure{}.Fatalf("start %s: %v (run 'make build' first)", name, err)
	}
	return cmd, func() {
		_ = cmd.Process.Signal(os.Interrupt)
		_ = cmd.Wait()
	}
}

func rss(pid int) int64 { return memory(pid, "VmRSS") }

// memory returns a field of /proc/PID/status, in kB.
func memory(pid int, field string) int64 {
	data, err := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/status")
	if err != nil {
		return 0
	}
	for line := range strings.SplitSeq(string(data), "\n") {
		if v, ok := strings.CutPrefix(line, field+":"); ok {
			n, _ := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(v), " kB"), 10, 64)
			return n
		}
	}
	return 0
}

// start measures the time from the start of the controller to its first response.
func (b *bench) start() {
	dir, err := os.MkdirTemp("", "holdfast-bench-")
	if err != nil {
		exitOnFailure{}.Fatalf("create a directory: %v", err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "holdfast.db")
	fill(path, 10000, 3)
	var took []time.Duration
	var mem int64
	for range b.runs {
		c := b.controller(dir, path, "rsc09999")
		took = append(took, c.took)
		mem = rss(c.pid)
		c.stop()
	}
	b.add("controller start to first response, 10 000 RDs / 30 000 resources", "< 1 s",
		median(took).Round(time.Millisecond).String(), median(took) < time.Second)
	b.add("  resident memory at that point", "< 200 MB", fmt.Sprintf("%d MB", mem/1000), mem < 200000)
}

// controllerProcess is a running controller process.
type controllerProcess struct {
	url  string
	pid  int
	took time.Duration
	stop func()
}

// controller starts a controller on a database and waits until it serves the resource definition last. dbKeys
// are additional lines for the [db] section.
func (b *bench) controller(dir, path, last string, dbKeys ...string) controllerProcess {
	port := freePort()
	conf := filepath.Join(dir, "linstor.toml")
	toml := fmt.Sprintf("[http]\nport = %d\nlisten_addr = \"127.0.0.1\"\n[db]\npath = %q\n%s\n[access]\n"+
		"mode = \"open\"\ntoken_file = \"\"\n", port, path, strings.Join(dbKeys, "\n"))
	if err := os.WriteFile(conf, []byte(toml), 0o600); err != nil {
		exitOnFailure{}.Fatalf("write the configuration: %v", err)
	}
	t := time.Now()
	cmd, stop := b.daemon("holdfast-controller", "-c", dir, "--logs", dir)
	url := fmt.Sprintf("http://127.0.0.1:%d", port)
	for {
		resp, err := http.Get(url + "/v1/resource-definitions/" + last)
		if err == nil {
			var d v1.ResourceDefinition
			err = json.NewDecoder(resp.Body).Decode(&d)
			resp.Body.Close()
			if err == nil && d.Name != "" {
				return controllerProcess{url: url, pid: cmd.Process.Pid, took: time.Since(t), stop: stop}
			}
		}
		if time.Since(t) > time.Minute {
			exitOnFailure{}.Fatalf("the controller does not respond: %v", err)
		}
		time.Sleep(2 * time.Millisecond)
	}
}

// cli measures the startup time of the CLI.
func (b *bench) cli() {
	var took []time.Duration
	for range b.runs * 4 {
		t := time.Now()
		if err := exec.Command(filepath.Join(b.bin, "holdfast"), "--version").Run(); err != nil {
			exitOnFailure{}.Fatalf("run holdfast --version: %v", err)
		}
		took = append(took, time.Since(t))
	}
	b.add("CLI start (holdfast --version)", "< 30 ms", median(took).Round(100*time.Microsecond).String(),
		median(took) < 30*time.Millisecond)
}

// idle measures the memory use of an idle satellite.
func (b *bench) idle() {
	dir, err := os.MkdirTemp("", "holdfast-bench-")
	if err != nil {
		exitOnFailure{}.Fatalf("create a directory: %v", err)
	}
	defer os.RemoveAll(dir)
	port := freePort()
	cmd, stop := b.daemon("holdfast-satellite", "-c", dir, "--logs", dir, "--bind-address", "127.0.0.1", "--port",
		strconv.Itoa(port))
	defer stop()
	for deadline := time.Now().Add(10 * time.Second); ; {
		conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			conn.Close()
			break
		}
		if time.Now().After(deadline) {
			exitOnFailure{}.Fatalf("the satellite does not listen: %v", err)
		}
		time.Sleep(10 * time.Millisecond)
	}
	time.Sleep(2 * time.Second)
	mem := rss(cmd.Process.Pid)
	b.add("idle satellite, resident memory", "< 40 MB", fmt.Sprintf("%d MB", mem/1000), mem > 0 && mem < 40000)
}
