// Package clustertest provides the cluster setups and assertions that the tests of several packages share. A
// helper that only one package needs belongs in that package's tests.
//
// The helpers wait by sleeping, so they must be called inside synctest.Test, where time is simulated. Nodes
// are named n1, n2 and so on, and each has a file pool named "pool". The caller must close the cluster.
//
// This package imports the controller and the satellite, so the tests of their packages can use it only from
// an external test package, such as cloning_test.
package clustertest

import (
	"flag"
	"log/slog"
	"os"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/cluster"
)

// Cluster is an in-process cluster that belongs to one test. Its methods report failures to that test.
type Cluster struct {
	*cluster.Cluster
	t *testing.T
}

// New returns a cluster without nodes whose controller has not been started yet. With go test -v, the
// controller and the satellites log to standard error.
func New(t *testing.T) *Cluster {
	var log *slog.Logger
	// testing.Verbose is also true with go test -json, whose reader has no use for the logs.
	if flag.Lookup("test.v").Value.String() == "true" {
		log = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelInfo}))
	}
	return &Cluster{Cluster: cluster.New(t, log), t: t}
}

// Await waits until cond returns true.
func Await(t *testing.T, description string, cond func() bool) {
	t.Helper()
	for range 600 {
		if cond() {
			return
		}
		time.Sleep(100 * time.Millisecond) // simulated time
	}
	t.Fatalf("timed out waiting until %s", description)
}
