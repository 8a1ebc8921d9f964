//go:build !linux

package mounts

import (
	"errors"
	"os"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// The deterministic simulation compiles the satellite for WebAssembly. It mounts nothing.

func newHost() hostio.Host { return nil }

func findOpener(string) string { return "" }

func flock(*os.File, bool) error { return errors.ErrUnsupported }
