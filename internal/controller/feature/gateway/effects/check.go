package effects

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// checkTimeout limits how long a node may take to run a check.
const checkTimeout = 15 * time.Second

// runChecks sends the same checks to several nodes in parallel. Nodes that do not respond are omitted from
// the result.
func (s *Service) runChecks(
	ctx context.Context, nodes []string, checks map[string]wire.ServiceCheck,
) map[string]wire.ServicesResponse {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	req := wire.ServicesRequest{Fence: s.Satellites.Fence(), Checks: checks}
	var mu sync.Mutex
	var wg sync.WaitGroup
	out := map[string]wire.ServicesResponse{}
	for _, name := range nodes {
		peer, online := s.Satellites.Peer(name)
		if !online {
			continue
		}
		wg.Go(func() {
			if resp, err := peer.Services(ctx, req); err == nil {
				mu.Lock()
				defer mu.Unlock()
				out[name] = resp
			}
		})
	}
	wg.Wait()
	return out
}

// checkOnNodes validates a change to a target before it is committed; next is the state with the change
// applied. It rejects an address that is already in use, a target that no node can serve, and the deletion of
// a target with connected clients.
func (s *Service) checkOnNodes(ctx context.Context, next *model.World, kind model.TargetKind, id string) error {
	t, ok := next.Targets.Get(string(kind), id)
	if !ok || t.Stopped {
		return nil
	}
	// The checks do not use the password, so it may be missing from the entries.
	check := wire.ServiceCheck{Entries: gatewayconf.StartEntries(t), ProbeAddresses: s.newAddresses(t)}
	nodes := gateway.Render(next, t).Status.Nodes
	responses := s.runChecks(ctx, nodes, map[string]wire.ServiceCheck{id: check})
	var missing []string
	for _, name := range nodes {
		switch found := responses[name].Findings[id]; {
		case t.Deleting != nil && len(found.Clients) > 0:
			return apierror.New(v1.FailInUse, "The %s is in use.", gateway.DisplayName(kind, id)).
				Because("clients are connected from %s", strings.Join(found.Clients, ", ")).
				Fix("Disconnect the clients first. To disconnect them forcibly, " +
					"stop the target or delete it with --disconnect (?force=true).")
		case len(found.InUse) > 0:
			return apierror.New(v1.FailInvalidRequest, "The service address %s is in use.", found.InUse[0]).
				Because("node '%s' received a reply from a host with this address", name).
				Fix("Specify an unused address.")
		case found.Missing != "":
			missing = append(missing, "on node '"+name+"': "+found.Missing)
		}
	}
	if t.Deleting != nil || len(missing) == 0 || len(missing) < len(responses) {
		return nil
	}
	return apierror.New(v1.FailInvalidRequest, "No node can serve the %s.", gateway.DisplayName(kind, id)).
		Because("%s", strings.Join(missing, "; ")).
		Fix("Fix the problem and run the command again; nothing was changed.")
}

// newAddresses returns the IP addresses of a changed target that it does not hold yet.
func (s *Service) newAddresses(t *model.Target) (out []string) {
	var held []string
	w := s.World()
	if old, err := gateway.Find(w, t.Kind, t.ID); err == nil &&
		(!old.Stopped || gateway.ActiveNode(w, old.Target) != "") {
		held = old.Addresses
	}
	for _, cidr := range t.Addresses {
		ip, _, _ := strings.Cut(cidr, "/")
		if !slices.ContainsFunc(held, func(h string) bool { return strings.HasPrefix(h, ip+"/") }) {
			out = append(out, ip)
		}
	}
	return out
}

// gatewayHealth reports, for every node with a satellite, which kinds of targets it can serve.
func (s *Service) gatewayHealth(ctx context.Context, _ *route.Request) ([]v1.GatewayHealth, error) {
	checks := map[string]wire.ServiceCheck{}
	for server, t := range map[string]model.Target{
		"iscsi":       {Kind: model.TargetISCSI},
		"nvme-of":     {Kind: model.TargetNVMe},
		"nfs":         {Kind: model.TargetNFS},
		"nfs-ganesha": {Kind: model.TargetNFS, Implementation: gatewayconf.Ganesha},
	} {
		t.Addresses, t.Volumes = []string{""}, []model.TargetVolume{{Number: 1}}
		checks[server] = wire.ServiceCheck{Entries: gatewayconf.StartEntries(&t)}
	}
	var nodes []string
	for n := range s.World().Nodes.All {
		if n.Type.HasSatellite() && !n.Type.IsSpecial() {
			nodes = append(nodes, n.Name)
		}
	}
	responses, out := s.runChecks(ctx, nodes, checks), []v1.GatewayHealth{}
	for _, name := range nodes {
		for _, server := range slices.Sorted(maps.Keys(checks)) {
			found, responded := responses[name].Findings[server]
			if !responded {
				found.Missing = "the satellite does not respond; see 'node list'"
			}
			out = append(out, v1.GatewayHealth{
				Node:    name,
				Server:  server,
				Problem: cmp.Or(found.Missing, s.drbdUnsupportedReason(name)),
			})
		}
	}
	return out, nil
}

// drbdUnsupportedReason returns the reason why a node cannot use DRBD, which every target requires, or "" if
// it can.
func (s *Service) drbdUnsupportedReason(node string) string {
	st, ok := s.World().NodeStatus.Get(node)
	if !ok || st.Host == nil {
		return ""
	}
	return st.Host.UnsupportedReasons[string(v1.LayerTypeDrbd)]
}
