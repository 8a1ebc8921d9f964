// Package launcher is the subcommand that a service manager runs to get Holdfast's tlshd.
package launcher

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/version"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
	"github.com/holdfast-storage/holdfast/internal/satellite/tlshd"
)

// Main runs the daemon. The optional argument is a directory with the user's own certificates.
func Main(st daemon.Streams, args []string, load func([]string) (*config.Satellite, error)) int {
	const binaryName = "holdfast-satellite"
	s, err := load(args)
	if err == nil && len(s.Args) > 1 {
		err = &config.UsageError{Message: fmt.Sprintf("unexpected argument %q", s.Args[1])}
	}
	if code, proceed := daemon.HandleStartup(st, binaryName, version.Get().String(), s, err); !proceed {
		return code
	}
	ctx, log := context.Background(), slog.New(slog.NewTextHandler(st.Err, nil))
	if len(s.Args) == 1 {
		err = tlshd.ServeOwnCertificates(ctx, oshost.New(), s.StateDir, s.Args[0], log)
	} else {
		err = tlshd.Serve(ctx, oshost.New(), s.StateDir, log)
	}
	return daemon.Fail(st.Err, daemon.ExitConfig, binaryName, err)
}
