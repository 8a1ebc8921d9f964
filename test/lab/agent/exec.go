//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"

	"github.com/holdfast-storage/holdfast/test/lab/wire"
)

const notStarted = 127

const daemonLogDir = "/var/log/lab"

func handleExec(w http.ResponseWriter, r *http.Request) {
	var req wire.Exec
	if !decode(w, r, &req) {
		return
	}
	if len(req.Argv) == 0 {
		http.Error(w, "no command given", http.StatusBadRequest)
		return
	}
	cmd := exec.CommandContext(r.Context(), req.Argv[0], req.Argv[1:]...)
	var out, errs bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(req.Stdin), &out, &errs
	cmd.Env = append(os.Environ(), req.Env...)
	// A canceled command must not leave child processes behind.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	err := cmd.Run()
	code := 0
	var exit *exec.ExitError
	switch {
	case errors.As(err, &exit):
		code = exitCode(exit)
	case err != nil:
		fmt.Fprintln(&errs, err)
		code = notStarted
	}
	reply(w, wire.Outcome{Stdout: out.Bytes(), Stderr: errs.Bytes(), ExitCode: code})
}

// exitCode follows the shell convention: a command killed by a signal exits with 128 plus the signal number.
func exitCode(exit *exec.ExitError) int {
	if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return 128 + int(status.Signal())
	}
	return exit.ExitCode()
}

func handleDaemon(w http.ResponseWriter, r *http.Request) {
	var req wire.Daemon
	if !decode(w, r, &req) {
		return
	}
	pid, err := startDaemon(req)
	if err != nil {
		http.Error(w, err.Error(), http.StatusUnprocessableEntity)
		return
	}
	reply(w, wire.Started{PID: pid})
}

func startDaemon(req wire.Daemon) (int, error) {
	if len(req.Argv) == 0 || req.Name == "" {
		return 0, errors.New("a daemon needs a name and a command")
	}
	if err := os.MkdirAll(daemonLogDir, 0o755); err != nil {
		return 0, fmt.Errorf("create log directory: %w", err)
	}
	path := filepath.Join(daemonLogDir, req.Name+".log")
	log, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return 0, fmt.Errorf("open log: %w", err)
	}
	defer log.Close()
	cmd := exec.Command(req.Argv[0], req.Argv[1:]...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = append(os.Environ(), req.Env...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("start %s: %w", req.Name, err)
	}
	// The exit status is not needed, but the process must be reaped.
	go func() { _ = cmd.Wait() }()
	return cmd.Process.Pid, nil
}

func decode(w http.ResponseWriter, r *http.Request, into any) bool {
	if err := json.NewDecoder(r.Body).Decode(into); err != nil {
		http.Error(w, "decode request: "+err.Error(), http.StatusBadRequest)
		return false
	}
	return true
}

func reply(w http.ResponseWriter, body any) {
	w.Header().Set("Content-Type", "application/json")
	// Encoding only fails if the host has disconnected, so the error cannot be reported.
	_ = json.NewEncoder(w).Encode(body)
}
