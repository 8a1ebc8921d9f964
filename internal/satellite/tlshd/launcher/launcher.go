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
	serve, dir := tlshd.Serve, s.StateDir
	if len(s.Args) == 1 {
		serve, dir = tlshd.ServeOwnCertificates, s.Args[0]
	}
	err = serve(context.Background(), oshost.New(), dir, slog.New(slog.NewTextHandler(st.Err, nil)))
	return daemon.Fail(st.Err, daemon.ExitConfig, binaryName, err)
}
