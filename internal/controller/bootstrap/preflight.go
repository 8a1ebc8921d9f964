package bootstrap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/remoteshell"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostcheck"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// inOtherCluster describes a host that is taken, with the evidence.
func (in *Installer) inOtherCluster(evidence string) string {
	fix := "leave it out of --nodes"
	if in.Local {
		fix = "use that cluster, which 'holdfast status' shows"
	}
	return fmt.Sprintf("it already belongs to a cluster (%s); %s, or remove it from that cluster first", evidence, fix)
}

// existingCluster is what an earlier run has created. It is empty if there was none, or if its controller is
// not running.
type existingCluster struct {
	fingerprint string
	nodes       []v1.Node
	pools       []v1.StoragePool
}

// preflight inspects all hosts without changing them, and prints the problems and warnings of each.
func (in *Installer) preflight(ctx context.Context) error {
	in.release = &release{dir: in.Release, version: in.Version, binaries: map[string][]byte{}}
	errs := remoteshell.Each(ctx, in.hosts, func(ctx context.Context, h *host) error {
		if err := in.probe(ctx, h); err != nil {
			return err
		}
		return in.check(ctx, h)
	})
	var existing existingCluster
	if in.first().marker != "" && in.first().hasDatabase {
		existing, _ = in.observeCluster(ctx) // the controller may be stopped; see recheck
	}
	var refused []string
	findings := make([][]string, len(in.hosts))
	for i, h := range in.hosts {
		var problems []string
		if errs[i] != nil {
			problems = []string{errs[i].Error()}
		} else {
			problems = in.problemsOf(h, existing, errs[0] == nil)
		}
		var ready bool
		if findings[i], ready = findingsOf(h, problems); !ready {
			refused = append(refused, h.target)
		}
	}
	in.printFindings(findings)
	if len(refused) > 0 {
		return apierror.New(v1.FailInvalidRequest, "Cannot install on %s. Nothing was changed.",
			strings.Join(refused, ", ")).Fix("Fix the failures above, and run the command again.")
	}
	return nil
}

func (in *Installer) observeCluster(ctx context.Context) (c existingCluster, err error) {
	version, err := in.api.Controller.Version(ctx)
	if err != nil {
		return c, err
	}
	c.fingerprint = version.Cluster
	if c.nodes, err = in.api.Nodes.List(ctx); err != nil {
		return c, err
	}
	c.pools, err = in.api.StoragePools.View(ctx)
	return c, err
}

// recheck compares the hosts with the running cluster, which preflight cannot do if the controller is stopped.
func (in *Installer) recheck(ctx context.Context) error {
	var existing existingCluster
	err := await(ctx, func() (err error) {
		existing, err = in.observeCluster(ctx)
		return err
	})
	if err != nil {
		return err
	}
	return in.onHosts(ctx, func(_ context.Context, h *host) error {
		if problems := in.problemsOf(h, existing, true); len(problems) > 0 {
			return errors.New(strings.Join(problems, "; "))
		}
		return nil
	})
}

// problemsOf returns the reasons, other than failed checks, for which a host cannot be installed. Membership
// can be evaluated only if the first host has been inspected.
func (in *Installer) problemsOf(h *host, existing existingCluster, firstIsKnown bool) []string {
	problems := []string{in.systemProblem(h), in.identityProblem(h, existing), in.imageProblem(h)}
	if !in.Local || len(h.devices) > 0 { // without --device, a local installation starts whichever pool it has
		problems = append(problems, poolProblem(h, existing))
	}
	if firstIsKnown {
		problems = append(problems, cmp.Or(in.controllerProblem(h), in.satelliteProblem(h, existing)))
	}
	return slices.DeleteFunc(problems, func(p string) bool { return p == "" })
}

func (in *Installer) systemProblem(h *host) string {
	switch {
	case in.Local:
		return localProblem(h)
	case h.report.Family == "":
		return "the distribution is not supported; use Debian, Ubuntu, RHEL, SUSE or a derivative"
	case !h.hasSystemd:
		return "systemd is not running; boot the host with systemd, or install Holdfast manually"
	case h.version != "" && h.version != in.Version:
		return fmt.Sprintf("Holdfast %s is installed, but this is %s; use the same release, or upgrade the "+
			"packages first", h.version, in.Version)
	}
	for _, pkg := range h.packages() {
		if _, _, err := in.release.packageFile(pkg, h); err != nil {
			return err.Error()
		}
	}
	return ""
}

// identityProblem checks that the host's name and address identify it in the cluster.
func (in *Installer) identityProblem(h *host, existing existingCluster) string {
	const rename = "set another with 'hostnamectl set-hostname'"
	if err := name.CheckNode(h.name); err != nil {
		return fmt.Sprintf("its host name cannot be a node name (%s); %s", err.Cause, rename)
	}
	if in.Local {
		return ""
	}
	address, err := netip.ParseAddr(h.address)
	if err != nil || address.IsLoopback() || address.Zone() != "" {
		return fmt.Sprintf("ssh arrived at the address %q, which other nodes cannot use; put the host's IP "+
			"address on the replication network into --nodes", h.address)
	}
	for _, other := range in.hosts[:slices.Index(in.hosts, h)] {
		if other.address == h.address {
			return fmt.Sprintf("it has the same address as %s; list each host only once", other.target)
		}
		if strings.EqualFold(other.name, h.name) {
			return fmt.Sprintf("it has the same host name (%s) as %s; %s", h.name, other.target, rename)
		}
	}
	hasAddress := func(i v1.NetInterface) bool {
		return i.Address == h.address || (h == in.first() && isLocalInterface(i))
	}
	for _, n := range existing.nodes {
		if strings.EqualFold(n.Name, h.name) && !slices.ContainsFunc(n.NetInterfaces, hasAddress) {
			return fmt.Sprintf("the cluster already has a node %s with another address; use that address in "+
				"--nodes, or give a new host another name", n.Name)
		}
	}
	return ""
}

// controllerProblem checks that the host has neither the marker nor the controller of another cluster.
func (in *Installer) controllerProblem(h *host) string {
	first := in.first()
	_, firstName, _ := strings.Cut(h.marker, " ")
	switch {
	case h.hasLinstor:
		return "LINSTOR is installed; migrate that cluster with 'holdfast adopt', or remove its packages"
	case in.Local && h.marker != "" && firstName != h.name:
		return fmt.Sprintf("it belongs to the cluster that was installed on %[1]s; run the command there or, if this "+
			"host has been renamed, restore its name with 'hostname %[1]s'", firstName)
	case h.marker != "" && (h.marker != first.marker || firstName != first.name):
		return fmt.Sprintf("it belongs to the cluster that was installed with %[1]s as its first host; list %[1]s "+
			"first in --nodes, with that host name, or remove the host from that cluster and delete %[2]s",
			firstName, markerFile)
	case !h.hasDatabase:
		return ""
	case h.marker == "", h != first && !h.isMember:
		return in.inOtherCluster("it has a controller's database")
	case !h.isController:
		return "it runs a controller; use the same --controllers and the same order of --nodes as before"
	}
	return ""
}

// satelliteProblem checks that the host's satellite and storage are unused, or belong to our cluster.
func (in *Installer) satelliteProblem(h *host, existing existingCluster) string {
	isOurs := func(fingerprint string) bool {
		if existing.fingerprint == "" {
			// While the controller is stopped, the marker is the only evidence; see recheck.
			return h.marker != "" && in.first().hasDatabase
		}
		return fingerprint == existing.fingerprint
	}
	switch r := h.report; {
	case r.Cluster != "" && isOurs(r.Cluster):
		return ""
	case r.Cluster != "":
		return in.inOtherCluster("its satellite has joined " + r.Cluster)
	case r.InvitedBy != "" && !isOurs(r.InvitedBy):
		return in.inOtherCluster("its satellite has a join token of " + r.InvitedBy)
	case r.Resources > 0:
		return in.inOtherCluster("its satellite has resources")
	case r.HasCustomLink:
		return "its linstor_satellite.toml sets netcom.port, netcom.type or netcom.plain; remove these settings, " +
			"or add the node manually"
	case r.PoolExists:
		return "its disks hold the pool of another cluster; use other disks, or remove the volume group if its " +
			"data is no longer needed"
	case h.hasPoolFiles && len(h.devices) == 0:
		return filePoolDir + " holds the pool of another cluster; move it away, or use --device"
	}
	return ""
}

// poolProblem checks that an existing storage pool is the one that was requested.
func poolProblem(h *host, existing existingCluster) string {
	for _, p := range existing.pools {
		if !strings.EqualFold(p.NodeName, h.name) || p.StoragePoolName != hostcheck.StoragePool {
			continue
		}
		onOtherDevices := len(h.devices) > 0 && !h.report.PoolExists
		if p.ProviderKind != h.poolKind() || onOtherDevices {
			return fmt.Sprintf("its storage pool %s (%s) was created with another --device; use the same as before",
				p.StoragePoolName, p.ProviderKind)
		}
	}
	return ""
}

func (h *host) poolKind() v1.ProviderKind {
	if len(h.devices) == 0 {
		return v1.ProviderKindFileThin
	}
	return v1.ProviderKindLvmThin
}
