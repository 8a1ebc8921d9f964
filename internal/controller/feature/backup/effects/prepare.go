package effects

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// remoteProbeTimeout limits how long the test of a remote may take.
const remoteProbeTimeout = 30 * time.Second

// clusterProbeTimeout limits how long another cluster may take to report its identity.
const clusterProbeTimeout = 5 * time.Second

// catalogTimeout limits how long loading the backup catalog of a remote may take.
const catalogTimeout = 4 * time.Minute

// Prepare performs the network operations that a route requires before it runs: it checks the caller's
// address, loads the backup catalog, and probes the remote or the other cluster.
func (s *Service) Prepare(ctx context.Context, req *route.Request) (err error) {
	rt := req.Route
	if rt.AllowedSource != nil {
		address, err := rt.AllowedSource(s.World(), req)
		if err == nil {
			err = checkSource(ctx, req, address)
		}
		if err != nil {
			return err
		}
	}
	if rt.NeedsCatalog || (rt.NeedsCatalogFor != nil && rt.NeedsCatalogFor(req)) {
		ctx, cancel := context.WithTimeout(ctx, catalogTimeout)
		defer cancel()
		if req.Catalog, err = s.Transfers.Catalog(ctx, req.Param("remote")); err != nil {
			return remoteError(err)
		}
	}
	if rt.ProbeCluster != nil {
		if req.OtherCluster, err = rt.ProbeCluster(s.World(), req); err != nil {
			return err
		}
		s.probeCluster(ctx, req.OtherCluster)
	}
	if rt.ProbeRemote == nil {
		return nil
	}
	remote, err := rt.ProbeRemote(s.World(), req)
	if err != nil || remote == nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, remoteProbeTimeout)
	defer cancel()
	req.Capabilities, err = shipping.Probe(ctx, s.OpenRemote, *remote)
	return remoteError(err)
}

// checkSource rejects a request that does not come from the host in the given URL.
func checkSource(ctx context.Context, r *route.Request, address string) error {
	caller, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return fmt.Errorf("cannot parse the caller's address: %w", err)
	}
	u, err := url.Parse(address)
	if err != nil {
		return fmt.Errorf("cannot parse the address of a remote: %w", err)
	}
	addrs := []string{u.Hostname()}
	if _, err := netip.ParseAddr(u.Hostname()); err != nil {
		if addrs, err = net.DefaultResolver.LookupHost(ctx, u.Hostname()); err != nil {
			return remoteError(fmt.Errorf("cannot resolve %s to verify the caller: %w", u.Hostname(), err))
		}
	}
	for _, k := range addrs {
		if a, err := netip.ParseAddr(k); err == nil && a.Unmap() == caller.Addr().Unmap() {
			return nil
		}
	}
	return apierror.New(v1.FailAccessDeniedCommand, "Requests from %s are not accepted.", caller.Addr().Unmap()).
		Because("this cluster's remote for the sending cluster has the address %s", u.Hostname()).
		Fix("Correct the address of that remote on this cluster with 'remote modify linstor'.")
}

// probeCluster queries the identity of another cluster. A failure is recorded but is not fatal, because the
// cluster does not have to be running yet.
func (s *Service) probeCluster(ctx context.Context, other *route.OtherCluster) {
	if other == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, clusterProbeTimeout)
	defer cancel()
	other.Err = s.ProbeCluster(ctx, other)
}

// remoteError wraps an error that is not already an API error as a problem with the remote.
func remoteError(err error) error {
	if _, isAPIError := apierror.As(err); isAPIError || err == nil {
		return err
	}
	return apierror.New(v1.FailInvalidBackupConfig, "Cannot use the remote.").Because("%v", err).
		Fix("Check that it is running and reachable from the controller.").Wrap(err)
}
