package bootstrap

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/remoteshell"
)

// Options holds the user's request.
type Options struct {
	// Nodes lists the host names or IP addresses under which the remote shell reaches the hosts.
	Nodes []string
	// Local sets up this host alone, from the installed binaries and without a remote shell. Nodes is empty then.
	Local bool
	// Controllers is the number of controllers. They run on the first Nodes.
	Controllers int
	// Devices lists the disks for the storage pool, as PATH or NODE=PATH. A node with disks of its own does not
	// use the common ones.
	Devices []string
	// DryRun stops after the plan.
	DryRun bool
}

var deviceSyntax = regexp.MustCompile(`^/dev/[\w/.:+@-]+$`)

// Validate returns an error if the options are invalid on any host.
func (o Options) Validate() error {
	_, err := o.parseHosts()
	return err
}

// parseHosts validates the options and returns the hosts that they describe.
func (o Options) parseHosts() ([]*host, error) {
	if o.Local {
		if err := o.checkLocal(); err != nil {
			return nil, err
		}
		o.Nodes = []string{"localhost"}
	}
	if len(o.Nodes) == 0 {
		return nil, errors.New("--nodes is missing; list the hosts, or set up only this host with --local")
	}
	for i, node := range o.Nodes {
		if !remoteshell.IsHost(node) {
			return nil, fmt.Errorf("--nodes: %q is not a host name or an IP address; separate hosts with commas, "+
				"and put a user or a port into --ssh", node)
		}
		if slices.ContainsFunc(o.Nodes[:i], func(n string) bool { return strings.EqualFold(n, node) }) {
			return nil, fmt.Errorf("--nodes: %s is listed twice", node)
		}
	}
	if !slices.Contains([]int{1, 3, 5}, o.Controllers) || o.Controllers > len(o.Nodes) {
		return nil, fmt.Errorf("--controllers: %d is invalid; use 1, 3 or 5, and at most the number of hosts in "+
			"--nodes (%d)", o.Controllers, len(o.Nodes))
	}
	devices, err := o.devicesByNode()
	if err != nil {
		return nil, err
	}
	var hosts []*host
	for i, node := range o.Nodes {
		h := &host{target: node, isController: i < o.Controllers, devices: devices[node]}
		if h.devices == nil {
			h.devices = devices[""]
		}
		if h.devices == nil && len(o.Devices) > 0 {
			return nil, fmt.Errorf("--device: %[1]s has no device; add %[1]s=PATH, or a PATH for all hosts", node)
		}
		hosts = append(hosts, h)
	}
	return hosts, nil
}

// devicesByNode groups the devices by node. The common devices have the key "".
func (o Options) devicesByNode() (map[string][]string, error) {
	devices := map[string][]string{}
	if len(o.Devices) == 0 {
		return devices, nil
	}
	for device := range strings.SplitSeq(strings.Join(o.Devices, ","), ",") {
		node, path, forOneNode := strings.Cut(device, "=")
		if !forOneNode {
			node, path = "", device
		}
		if forOneNode && !slices.Contains(o.Nodes, node) {
			return nil, fmt.Errorf("--device: %q is not in --nodes", node)
		}
		if !deviceSyntax.MatchString(path) {
			return nil, fmt.Errorf("--device: %q is not the path of a disk, such as /dev/sdb", path)
		}
		if slices.Contains(devices[node], path) {
			return nil, fmt.Errorf("--device: %s is listed twice", device)
		}
		devices[node] = append(devices[node], path)
	}
	return devices, nil
}
