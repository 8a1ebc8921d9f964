// Package nvme implements the layer that makes a volume available to other nodes with NVMe over Fabrics. The
// target exports the volume with the kernel's nvmet driver, and initiators connect to it.
//
// Invariants:
//   - Holdfast recognizes a subsystem by its serial number and a namespace by its UUID. Both are derived from
//     the UUID of the resource definition, so they differ for a later resource of the same name. A target that
//     was taken over from LINSTOR keeps its identifiers, which the controller records.
//   - A port is shared by all subsystems that use its address. The layer removes only ports that it created,
//     which it recognizes by their number.
package nvme

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Layer is the NVMe over Fabrics layer.
type Layer struct{}

// New returns the NVMe layer.
func New() *Layer { return &Layer{} }

var _ layer.Network = (*Layer)(nil)

// AccessesRemotely implements layer.Network. An initiator accesses the target's device.
func (*Layer) AccessesRemotely(r *link.Resource) bool { return r.IsInitiator() }

// Exports implements layer.Network. The layers above a target run on its initiators.
func (*Layer) Exports(r *link.Resource) bool { return r.NVMe != nil && !r.NVMe.Initiator }

// Kind returns v1.LayerTypeNvme.
func (*Layer) Kind() v1.LayerType { return v1.LayerTypeNvme }

// Support checks for the nvme tool and the kernel modules. One transport is sufficient.
func (*Layer) Support(ctx context.Context, h hostio.Host) layer.Support {
	var out layer.Support
	if r, err := h.Run(ctx, hostio.Command("nvme", "version")); err != nil || r.ExitCode != 0 {
		out.Reasons = append(out.Reasons, "cannot run nvme; install the package nvme-cli")
	}
	canLoad := func(module string) bool {
		r, err := h.Run(ctx, hostio.Command("modprobe", "--dry-run", "--quiet", module))
		return err == nil && r.ExitCode == 0
	}
	if !canLoad("nvmet") {
		out.Reasons = append(out.Reasons,
			"the running kernel has no module nvmet; install the kernel package that contains it")
	}
	var missing []string
	for _, t := range []string{"tcp", "rdma"} {
		if !canLoad("nvmet-"+t) || !canLoad("nvme-"+t) {
			missing = append(missing, t)
		}
	}
	switch len(missing) {
	case 1:
		out.Warnings = append(out.Warnings, "NVMe cannot use the transport "+missing[0]+
			": the kernel has no module nvmet-"+missing[0]+" or nvme-"+missing[0])
	case 2:
		out.Reasons = append(out.Reasons,
			"the running kernel supports neither transport; it needs the modules nvmet-tcp and nvme-tcp, "+
				"or nvmet-rdma and nvme-rdma")
	}
	return out
}

// LowerKiB returns the size unchanged.
func (*Layer) LowerKiB(_ *link.Resource, _ *link.Volume, sizeKiB int64) (int64, error) {
	return sizeKiB, nil
}

// UpperKiB returns the size unchanged.
func (*Layer) UpperKiB(_ *link.Resource, _ *link.Volume, lowerKiB int64) (int64, error) {
	return lowerKiB, nil
}

// Parts returns nil, because NVMe needs no auxiliary devices.
func (*Layer) Parts(*link.Resource, *link.Volume, int64) ([]link.Part, error) { return nil, nil }

// Plan returns the next steps for a target or an initiator.
func (*Layer) Plan(in layer.Input) (layer.Output, error) {
	s, ok := in.Observed.(*scanResult)
	if !ok {
		return layer.Output{}, fmt.Errorf("cannot plan the NVME layer without a scan result")
	}
	n := in.Resource.NVMe
	if n == nil {
		return layer.Output{}, apierror.New(v1.FailInvalidConfig, "The NVMe settings of resource '%s' are missing.",
			in.Resource.Name).
			Because("the controller did not send them").Fix("Use a controller that supports the NVME layer.")
	}
	p := &planner{
		in:       in,
		settings: n,
		scanned:  s,
		out: layer.Output{Devices: map[int]layer.Device{}, Volumes: map[int]link.LayerReport{},
			Released: map[int]bool{}, Created: map[int]bool{}},
	}
	p.probed, _ = in.Probed.(*probeResult)
	if err := p.validate(); err != nil && !in.Down {
		return p.out, err
	}
	var err error
	switch {
	case n.Initiator && in.Down:
		err = p.planInitiatorDown()
	case n.Initiator:
		err = p.planInitiatorUp()
	case in.Down:
		p.planTargetDown()
	default:
		err = p.planTargetUp()
	}
	return p.out, err
}

type planner struct {
	in       layer.Input
	settings *link.NVMe
	scanned  *scanResult
	probed   *probeResult
	out      layer.Output
}

// validate rejects invalid settings, which would otherwise end up in configfs paths.
func (p *planner) validate() error {
	n := p.settings
	var problem string
	switch {
	case !nqnPattern.MatchString(n.Subsystem):
		problem = fmt.Sprintf("the subsystem name '%s' is invalid", n.Subsystem)
	case n.Identity == "":
		problem = "the controller did not send the UUID of the resource definition"
	case n.Transport != "tcp" && n.Transport != "rdma" && n.Transport != "loop":
		problem = fmt.Sprintf("the transport is '%s', but must be tcp or rdma (property NVMe/TRType)", n.Transport)
	case n.Port < 1 || n.Port > 65535:
		problem = fmt.Sprintf("the port is %d, but must be between 1 and 65535 (property NVMe/Port)", n.Port)
	case n.Address == "" && n.Initiator:
		problem = "no node exports the resource as an NVMe target, or that node has no network interface"
	case n.Address == "" || strings.ContainsAny(n.Address, " \n,/"):
		problem = fmt.Sprintf("the target address '%s' is invalid (network interface, property NVMe/PrefNic)",
			n.Address)
	default:
		return nil
	}
	return apierror.New(v1.FailInvalidConfig, "Cannot set up NVMe for resource '%s'.", p.in.Resource.Name).
		Because("%s", problem).
		Fix("Correct the property or the node's network interface.").Ref("RscDfn", p.in.Resource.Name)
}

var nqnPattern = regexp.MustCompile(`^[A-Za-z0-9_.:-]{1,223}$`)

func (p *planner) addStep(volume int, e provider.Effect, why, stdin string, argv ...string) {
	c := hostio.Command(argv...)
	if stdin != "" {
		c.Stdin = []byte(stdin)
	}
	p.out.Steps = append(p.out.Steps, layer.Step{Step: provider.Step{Cmd: &c, Why: why, Effect: e}, Volume: volume})
}

func (p *planner) wait(format string, args ...any) {
	p.out.Waiting = append(p.out.Waiting, fmt.Sprintf(format, args...))
}

// serial returns the serial number of the resource's subsystem.
func (p *planner) serial() string {
	return cmp.Or(p.in.Resource.LayerIDs[serialKey], provider.Export{NVMe: p.settings}.Serial())
}

// namespaceUUID returns the UUID that identifies a volume on the target and on its initiators.
func (p *planner) namespaceUUID(volume int) string {
	return cmp.Or(p.in.Resource.LayerIDs[namespaceKey(volume)],
		provider.Export{NVMe: p.settings, Volume: volume}.UUID())
}

// nsid returns the namespace ID of a volume. 0 is not a valid namespace ID.
func nsid(volume int) int { return provider.Export{Volume: volume}.NSID() }

// knownErrors maps error output of the nvme tool and the kernel to explanations.
var knownErrors = []struct{ match, message, fix string }{
	{"Connection refused", "The NVMe target does not respond.",
		"Check that the resource is ready on the target node and that no firewall blocks the connection."},
	{"No route to host", "The NVMe target is unreachable.",
		"Check the network between the nodes, and the property NVMe/PrefNic."},
	{"timed out", "The NVMe target does not respond.", "Check the network between the nodes, and the firewall."},
	{"nvme-fabrics", "The NVMe over Fabrics kernel module is not loaded.",
		"Run modprobe nvme-fabrics, or install the kernel package that contains it."},
	{"Address already in use", "The port of the NVMe target is already in use.",
		"Set another port with the property NVMe/Port."},
	{
		"Cannot assign requested address",
		"The address on which the NVMe target should listen does not exist on the node.",
		"Correct the node's network interface or the property NVMe/PrefNic.",
	},
}

// Explain implements layer.Explainer. It returns nil if it does not recognize the output.
func (*Layer) Explain(c hostio.Cmd, r hostio.Result) error {
	output := strings.TrimSpace(string(r.Stderr) + "\n" + string(r.Stdout))
	for _, k := range knownErrors {
		if strings.Contains(output, k.match) {
			return apierror.New(v1.FailUnknownError, "%s", k.message).
				Because("%s reported: %s", c.Argv[0], strings.ReplaceAll(output, "\n", "; ")).Fix("%s", k.fix)
		}
	}
	return nil
}
