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

// Serve is implemented only on Linux.
func Serve(context.Context, hostio.Host, string, *slog.Logger) error { return errors.ErrUnsupported }

// ServeOwnCertificates is implemented only on Linux.
func ServeOwnCertificates(context.Context, hostio.Host, string, string, *slog.Logger) error {
	return errors.ErrUnsupported
}
