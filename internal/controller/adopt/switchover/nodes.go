package switchover

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// nodesAtOnce bounds the remote shells that run at the same time.
const nodesAtOnce = 16

// node is a host with a satellite; the zero value is this host.
type node struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// nodesOf lists the hosts with a satellite, and refuses a name in Without that is none of them.
func (s *Switchover) nodesOf(w *model.World) ([]node, error) {
	for _, name := range s.Without {
		if _, ok := w.Nodes.Get(name); !ok {
			return nil, apierror.New(v1.FailNotFoundNode, "Option --without names the node %q, which the cluster does not have.", name).Fix("See 'linstor node list'.")
		}
	}
	var out []node
	for n := range w.Nodes.All {
		if !n.Type.HasSatellite() || n.Evicted {
			continue
		}
		at, ok := n.SatelliteAddress()
		if !ok && len(n.Interfaces) > 0 {
			at = n.Interfaces[0]
		}
		out = append(out, node{Name: n.Name, Address: at.Address})
	}
	return out, nil
}

func (s *Switchover) leftOut(n node) bool {
	return slices.ContainsFunc(s.Without, func(name string) bool { return strings.EqualFold(name, n.Name) })
}

// shell runs a script on a node and gives its output. Scripts are this package's own text; what
// comes from a database travels as input.
func (s *Switchover) shell(ctx context.Context, n node, script string, input []byte) ([]byte, error) {
	cmd := hostio.Cmd{Argv: []string{"sh", "-c", script}, Stdin: input}
	if n != (node{}) && !s.Local(n.Address) {
		if addr, err := netip.ParseAddr(n.Address); err != nil || addr.Zone() != "" {
			return nil, fmt.Errorf("its address %q is no plain IP address", n.Address)
		}
		cmd.Argv = slices.Concat(s.SSH, []string{n.Address, script})
	}
	r, err := s.Run(ctx, cmd)
	if err == nil && r.ExitCode != 0 {
		err = &hostio.ExitError{Cmd: cmd, Result: r}
	}
	return r.Stdout, err
}

// work is what is done on a node.
type work func(context.Context, node) error

func (s *Switchover) script(text string) work {
	return func(ctx context.Context, n node) error {
		_, err := s.shell(ctx, n, text, nil)
		return err
	}
}

// here is a step on this host.
func (s *Switchover) here(what string, do work) func(context.Context) error {
	return func(ctx context.Context) error {
		s.say("%s", what)
		if err := do(ctx, node{}); err != nil {
			return apierror.New(v1.FailUnknownError, "%s has failed.", what).Because("%v", err).Fix("Mend the cause on this host, and repeat the command.")
		}
		return nil
	}
}

// on is a step on all nodes that are not left out. A node that fails holds no other node up.
func (s *Switchover) on(nodes []node, what string, do work) func(context.Context) error {
	nodes = slices.DeleteFunc(slices.Clone(nodes), s.leftOut)
	return func(ctx context.Context) error {
		if len(nodes) == 0 {
			return nil
		}
		s.say("%s (nodes: %d)", what, len(nodes))
		errs := make([]error, len(nodes))
		var g errgroup.Group
		g.SetLimit(nodesAtOnce)
		for i, n := range nodes {
			g.Go(func() error { errs[i] = do(ctx, n); return errs[i] })
		}
		if g.Wait() == nil {
			return nil
		}
		var causes []string
		for i, err := range errs {
			if err != nil {
				causes = append(causes, fmt.Sprintf("node %s: %v", nodes[i].Name, err))
			}
		}
		return apierror.New(v1.FailNotConnected, "%s has failed.", what).Because("%s", strings.Join(causes, "; ")).
			Fix("Mend the cause and repeat the command. It needs '%s ADDRESS' to work without a password; --without NODE leaves a node that is away for later.",
				strings.Join(s.SSH, " "))
	}
}
