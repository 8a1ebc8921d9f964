//go:build !linux

package tlshd

import (
	"context"
	"errors"
	"log/slog"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Probe is implemented only on Linux.
func Probe(string) (Daemons, error) { return Daemons{}, errors.ErrUnsupported }

// Become is implemented only on Linux.
func Become(context.Context, hostio.Host, string, *slog.Logger) error { return errors.ErrUnsupported }
