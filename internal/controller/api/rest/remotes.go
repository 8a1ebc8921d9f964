package rest

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// reachLimit is how long a remote may take to show that it works.
const reachLimit = 30 * time.Second

// meetLimit is how long another cluster may take to say who it is.
const meetLimit = 5 * time.Second

// catalogueLimit is how long it may take to read what backups a remote has.
const catalogueLimit = 4 * time.Minute

// reach asks the remote that a call is about, where it needs to know something of it.
func (s *Server) reach(r *http.Request, rt routes.Route, req *routes.Request) (err error) {
	if rt.From != nil {
		address, err := rt.From(s.cfg.Engine.World(), req)
		if err == nil {
			err = comesFrom(r, address)
		}
		if err != nil {
			return err
		}
	}
	if rt.Catalogue {
		ctx, cancel := context.WithTimeout(r.Context(), catalogueLimit)
		defer cancel()
		if req.Catalogue, err = s.cfg.Catalogue(ctx, req.Param("remote")); err != nil {
			return remoteFault(err)
		}
	}
	if rt.Meet != nil {
		if req.Other, err = rt.Meet(s.cfg.Engine.World(), req); err != nil {
			return err
		}
		s.meet(r.Context(), req.Other)
	}
	if rt.Reach == nil {
		return nil
	}
	remote, err := rt.Reach(s.cfg.Engine.World(), req)
	if err != nil || remote == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), reachLimit)
	defer cancel()
	return remoteFault(s.cfg.Reach(ctx, *remote))
}

// comesFrom refuses a call that does not come from the host of a URL.
func comesFrom(r *http.Request, address string) error {
	caller, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return fmt.Errorf("find out who calls: %w", err)
	}
	u, err := url.Parse(address)
	if err != nil {
		return fmt.Errorf("read the address of a remote: %w", err)
	}
	known := []string{u.Hostname()}
	if _, err := netip.ParseAddr(u.Hostname()); err != nil {
		if known, err = net.DefaultResolver.LookupHost(r.Context(), u.Hostname()); err != nil {
			return remoteFault(fmt.Errorf("find out whether the caller is %s: %w", u.Hostname(), err))
		}
	}
	for _, k := range known {
		if a, err := netip.ParseAddr(k); err == nil && a.Unmap() == caller.Addr().Unmap() {
			return nil
		}
	}
	return apierror.New(v1.FailAccessDeniedCommand, "The call is not taken from %s.", caller.Addr().Unmap()).
		Because("the remote of that cluster is at %s", u.Hostname()).Fix("Correct its address on this cluster with 'remote modify linstor'.")
}

// meet asks another cluster who it is. It need not run yet: what is stored of it is used later.
func (s *Server) meet(ctx context.Context, other *routes.OtherCluster) {
	if other == nil || s.cfg.Meet == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, meetLimit)
	defer cancel()
	other.Problem = s.cfg.Meet(ctx, other)
}

// remoteFault says of an error without words of its own that it is about the remote.
func remoteFault(err error) error {
	if _, named := apierror.As(err); named || err == nil {
		return err
	}
	return apierror.New(v1.FailInvalidBackupConfig, "The remote cannot be used.").Because("%v", err).Fix("Check that it runs and can be reached from the controller.").Wrap(err)
}
