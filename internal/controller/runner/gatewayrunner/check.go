package gatewayrunner

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/gateway"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// checkLimit bounds how long a node may take for a check.
const checkLimit = 15 * time.Second

// ask puts the same checks to nodes at once. Nodes that do not answer are left out.
func (k *Keeper) ask(ctx context.Context, nodes []string, checks map[string]wire.ServiceCheck) map[string]wire.ServicesResponse {
	ctx, cancel := context.WithTimeout(ctx, checkLimit)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	out := map[string]wire.ServicesResponse{}
	for _, name := range nodes {
		peer, online := k.cfg.Peer(name)
		if !online {
			continue
		}
		wg.Go(func() {
			if answer, err := peer.Services(ctx, wire.ServicesRequest{Fence: k.cfg.Fence(), Checks: checks}); err == nil {
				mu.Lock()
				defer mu.Unlock()
				out[name] = answer
			}
		})
	}
	wg.Wait()
	return out
}

// Check asks the nodes about a change of a target before it is stored; next is the state with the change.
// It refuses an address that a host has, a target that no node could serve, and the deletion of a
// target with connected clients.
func (k *Keeper) Check(ctx context.Context, next *model.World, kind model.TargetKind, id string) error {
	t, ok := next.Targets.Get(string(kind), id)
	if !ok || t.Stopped {
		return nil
	}
	check := wire.ServiceCheck{Entries: gatewayconf.Entries(t), Probe: k.newAddresses(t)}
	nodes := gateway.Show(next, t).Status.Nodes
	answers := k.ask(ctx, nodes, map[string]wire.ServiceCheck{id: check})
	var lacks []string
	for _, name := range nodes {
		switch found := answers[name].Findings[id]; {
		case t.Deleting != nil && len(found.Clients) > 0:
			return apierror.New(v1.FailInUse, "The %s is in use.", gateway.Inline(kind, id)).
				Because("clients are connected from %s", strings.Join(found.Clients, ", ")).
				Fix("Disconnect the clients, or cut them off: stop the target first, or delete it with --disconnect (?force=true).")
		case len(found.InUse) > 0:
			return apierror.New(v1.FailInvalidRequest, "The service address %s is in use.", found.InUse[0]).
				Because("node '%s' gets an answer from a host with this address", name).Fix("Give an address that no host has.")
		case found.Missing != "":
			lacks = append(lacks, "on node '"+name+"': "+found.Missing)
		}
	}
	if t.Deleting != nil || len(lacks) == 0 || len(lacks) < len(answers) {
		return nil
	}
	return apierror.New(v1.FailInvalidRequest, "No node can serve the %s.", gateway.Inline(kind, id)).
		Because("%s", strings.Join(lacks, "; ")).Fix("Mend the cause and repeat the command; nothing was changed.")
}

// newAddresses are the IP addresses of a changed target that it does not hold yet.
func (k *Keeper) newAddresses(t *model.Target) (out []string) {
	var held []string
	w := k.cfg.Engine.World()
	if old, err := gateway.Find(w, t.Kind, t.ID); err == nil && (!old.Stopped || gateway.Active(w, old.Target) != "") {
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

// Health tells of every node with a satellite which kinds of targets it could serve.
func (k *Keeper) Health(ctx context.Context) []v1.GatewayHealth {
	checks := map[string]wire.ServiceCheck{}
	for server, t := range map[string]model.Target{"iscsi": {Kind: model.TargetISCSI}, "nvme-of": {Kind: model.TargetNVMe},
		"nfs": {Kind: model.TargetNFS}, "nfs-ganesha": {Kind: model.TargetNFS, Implementation: gatewayconf.Ganesha}} {
		t.Addresses, t.Volumes = []string{""}, []model.TargetVolume{{Number: 1}}
		checks[server] = wire.ServiceCheck{Entries: gatewayconf.Entries(&t)}
	}
	var nodes []string
	for n := range k.cfg.Engine.World().Nodes.All {
		if n.Type.HasSatellite() && !n.Type.Special() {
			nodes = append(nodes, n.Name)
		}
	}
	answers, out := k.ask(ctx, nodes, checks), []v1.GatewayHealth{}
	for _, name := range nodes {
		for _, server := range slices.Sorted(maps.Keys(checks)) {
			found, answered := answers[name].Findings[server]
			if !answered {
				found.Missing = "the satellite does not answer; see 'node list'"
			}
			out = append(out, v1.GatewayHealth{Node: name, Server: server, Problem: cmp.Or(found.Missing, k.lacksDRBD(name))})
		}
	}
	return out
}

// lacksDRBD says why a node cannot replicate, which every target needs; empty where it can.
func (k *Keeper) lacksDRBD(node string) string {
	st, ok := k.cfg.Engine.World().NodeStatus.Get(node)
	if !ok || st.Host == nil {
		return ""
	}
	return st.Host.UnsupportedReasons[string(v1.LayerTypeDrbd)]
}
