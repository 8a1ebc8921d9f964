// Command holdfast-demo simulates the nodes of the demo cluster and injects faults into them. "serve" runs real
// satellites on simulated hosts, and touches no real device. The other commands are requests to that process.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "holdfast-demo:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, words []string) error {
	if len(words) == 0 || slices.Contains(words, "--help") || slices.Contains(words, "-h") {
		fmt.Print(usage())
		return nil
	}
	dir := os.Getenv("HOLDFAST_DEMO_DIR")
	if dir == "" {
		return errors.New("HOLDFAST_DEMO_DIR is not set; run 'make demo' and load the env file that it names")
	}
	if words[0] == "serve" {
		return serve(ctx, dir, words[1:])
	}
	return request(ctx, dir, words)
}

func usage() string {
	text := "usage: holdfast-demo COMMAND\n\nActs on the simulated nodes of 'make demo'.\n\n"
	for _, c := range commands() {
		text += fmt.Sprintf("  %-25s%s\n", c.synopsis(), c.help)
	}
	return text + "\nExample: holdfast-demo fail-node alpha\n"
}

func socketPath(dir string) string { return filepath.Join(dir, "control.sock") }

// request sends a command to the serving process and prints its response.
func request(ctx context.Context, dir string, words []string) error {
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", socketPath(dir)) }
	control := http.Client{Transport: &http.Transport{DialContext: dial}}
	query := url.Values{"word": words}.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://demo/?"+query, nil)
	if err != nil {
		return err
	}
	resp, err := control.Do(req)
	if err != nil {
		return fmt.Errorf("no demo responds in %s; start one with 'make demo': %w", dir, errors.Unwrap(err))
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		return fmt.Errorf("cannot read the response: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		return errors.New(strings.TrimSpace(string(text)))
	}
	fmt.Print(string(text))
	return nil
}
