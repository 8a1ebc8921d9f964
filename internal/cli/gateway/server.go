package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
)

// Server returns the command that LINSTOR Gateway's systemd unit starts. The controller serves the API, so the
// command only redirects clients to it. A proxy would hide their addresses from the controller's access checks.
func Server() *cli.Command {
	return &cli.Command{
		Name: "server", Short: "Redirects clients of LINSTOR Gateway's API to the controller.", Streams: true,
		Args: func(s *args.Spec) {
			s.Opt("--addr", "address to listen on, as [HOST]:PORT").WithDefault(":8337")
		},
		Run: runServer,
	}
}

func runServer(ctx context.Context, c *cli.Call) error {
	api, err := c.API()
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", c.Args.Str("addr"))
	if err != nil {
		return fmt.Errorf("cannot listen on --addr; use a free [HOST]:PORT, such as :8080: %w", err)
	}
	c.Printf("Redirecting requests from %s to the controller.\n", l.Addr())
	server, l := httplimit.NewServer(l, redirectTo(api), time.Minute, slog.New(slog.NewTextHandler(c.Env.Err, nil)))
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("cannot serve %s: %w", l.Addr(), err)
	}
	return nil
}

// redirectTo sends each request to a controller that responds. The client must authenticate there.
func redirectTo(api *client.Client) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/api/v2/") {
			http.NotFound(w, r)
			return
		}
		_, err := api.Controller.Version(r.Context())
		if _, responded := errors.AsType[*client.APIError](err); err != nil && !responded {
			http.Error(w, "No controller responds. Run 'holdfast status' on this host.", http.StatusServiceUnavailable)
			return
		}
		to := api.Endpoint()
		if strings.EqualFold(to.Host, "localhost") || net.ParseIP(to.Host).IsLoopback() {
			to.Host = (&url.URL{Host: r.Host}).Hostname() // the client's name for this host
		}
		http.Redirect(w, r, to.BaseURL()+r.URL.RequestURI(), http.StatusTemporaryRedirect)
	}
}
