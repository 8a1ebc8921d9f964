package switchover

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/adopt"
	"github.com/holdfast-storage/holdfast/internal/controller/remoteshell"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// node is a host that runs a satellite. The zero value is the local host.
type node struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	// ImageDirs has a line with the directory of each of the node's file pools.
	ImageDirs string `json:"image_dirs,omitempty"`
}

// nodesOf lists the hosts that run a satellite. It returns an error if Without names an unknown node.
func (s *Switchover) nodesOf(w *model.World) ([]node, error) {
	for _, name := range s.Without {
		if _, ok := w.Nodes.Get(name); !ok {
			return nil, apierror.New(v1.FailNotFoundNode,
				"Option --without names the node %q, which is not in the cluster.", name).
				Fix("See 'holdfast node list'.")
		}
	}
	var out []node
	for n := range w.Nodes.All {
		if !n.Type.HasSatellite() || n.Evicted {
			continue
		}
		netIf, ok := n.SatelliteAddress()
		if !ok && len(n.Interfaces) > 0 {
			netIf = n.Interfaces[0]
		}
		out = append(out, node{Name: n.Name, Address: netIf.Address, ImageDirs: imageDirs(w, n.Name)})
	}
	return out, nil
}

func imageDirs(w *model.World, node string) string {
	var lines strings.Builder
	for p := range w.Pools.Under(node) {
		dir := p.Props[model.KeyPoolBacking]
		if adopt.IsFilePool(p) && path.IsAbs(dir) && !strings.Contains(dir, "\n") {
			lines.WriteString(dir + "\n")
		}
	}
	return lines.String()
}

func (s *Switchover) isSkipped(n node) bool {
	return slices.ContainsFunc(s.Without, func(name string) bool { return strings.EqualFold(name, n.Name) })
}

// shell runs a script on a node and returns its output. Scripts must consist only of text from this package;
// values from a database are passed on standard input.
func (s *Switchover) shell(ctx context.Context, n node, script string, input []byte) ([]byte, error) {
	shell := remoteshell.Shell{Run: s.Run, SSH: s.SSH}
	if n == (node{}) || s.IsLocal(n.Address) {
		return shell.Local(ctx, script, input)
	}
	return shell.Remote(ctx, n.Address, script, input)
}

// nodeFunc is an operation on one node.
type nodeFunc func(context.Context, node) error

func (s *Switchover) script(text string) nodeFunc {
	return func(ctx context.Context, n node) error {
		_, err := s.shell(ctx, n, text, nil)
		return err
	}
}

// onLocalHost returns a step that runs fn on this host.
func (s *Switchover) onLocalHost(description string, fn nodeFunc) func(context.Context) error {
	return func(ctx context.Context) error {
		s.printOnce("%s", description)
		if err := fn(ctx, node{}); err != nil {
			return apierror.New(v1.FailUnknownError, "%s failed.", description).Because("%v", err).
				Fix("Fix the problem on this host and run the command again.")
		}
		return nil
	}
}

// onNodes returns a step that runs fn on all nodes that are not skipped. A failure on one node does not stop
// the others.
func (s *Switchover) onNodes(nodes []node, description string, fn nodeFunc) func(context.Context) error {
	nodes = slices.DeleteFunc(slices.Clone(nodes), s.isSkipped)
	return func(ctx context.Context) error {
		if len(nodes) == 0 {
			return nil
		}
		s.printOnce("%s (nodes: %d)", description, len(nodes))
		errs := remoteshell.Each(ctx, nodes, fn)
		if errors.Join(errs...) == nil {
			return nil
		}
		var causes []string
		for i, err := range errs {
			if err != nil {
				causes = append(causes, fmt.Sprintf("node %s: %v", nodes[i].Name, err))
			}
		}
		return apierror.New(v1.FailNotConnected, "%s failed.", description).Because("%s", strings.Join(causes, "; ")).
			Fix("Fix the problem and run the command again. If the node was not reached, check that '%s ADDRESS' "+
				"works without a password. Use --without NODE only to skip a node that is offline.",
				strings.Join(s.SSH, " "))
	}
}
