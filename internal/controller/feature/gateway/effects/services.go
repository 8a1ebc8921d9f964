package effects

import (
	"context"
	"slices"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// reactorTimeout limits how long a promoter command may take. Services can be slow to stop.
const reactorTimeout = 6 * time.Minute

// parseReactorCommand parses a request to run a promoter command on nodes. The API names these commands after
// drbd-reactorctl.
func parseReactorCommand(r *route.Request) (nodes []string, cmd wire.ReactorRequest, err error) {
	cmd.Verb = r.Param("verb")
	switch cmd.Verb {
	case "status", "evict":
		var in v1.ReactorExecRequest
		err = r.Decode(&in)
		nodes, cmd.Name, cmd.Wait = in.Nodes, in.Resource, in.Wait
		if err == nil && cmd.Verb == "evict" && cmd.Name == "" {
			err = apierror.New(v1.FailInvalidRequest, "The request does not specify which services to evict.").
				Because("field 'resource' is missing").
				Fix("Specify their configuration file; the status command lists the files.")
		}
	case "disable", "enable", "restart":
		var in v1.ReactorPluginRequest
		err = r.Decode(&in)
		nodes, cmd.Name, cmd.Now = in.Nodes, in.Config, in.Now
		if err == nil && cmd.Name == "" {
			err = apierror.New(v1.FailInvalidRequest, "The request does not specify which services to change.").
				Because("field 'config' is missing").
				Fix("Specify their configuration file; the status command lists the files.")
		}
	default:
		err = apierror.New(v1.FailInvalidRequest, "Unknown service command '%s'.", cmd.Verb).
			Because("the path ends with an unknown verb").Fix("Use status, evict, disable, enable or restart.")
	}
	if err == nil && len(nodes) == 0 {
		err = apierror.New(v1.FailInvalidRequest, "The request specifies no node.").Because("field 'nodes' is empty").
			Fix("Specify at least one node.")
	}
	return nodes, cmd, err
}

// runReactorCommand runs a promoter command on nodes and returns the result from each node. A failure on one
// node is reported in that node's result.
func (s *Service) runReactorCommand(ctx context.Context, r *route.Request, _ *route.NoBody) (any, error) {
	nodes, cmd, err := parseReactorCommand(r)
	if err != nil {
		return nil, err
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	for _, n := range nodes {
		if _, ok := s.World().Nodes.Get(n); !ok {
			return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(n), "Node", n)
		}
	}
	if r.DryRun && cmd.Verb != "status" {
		return v1.Plan{
			Messages: []v1.ApiCallRc{
				apicall.Info(v1.Modified, "The command '"+cmd.Verb+"' would be run for the services on the nodes."),
			},
		}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, reactorTimeout)
	defer cancel()
	cmd.Fence = s.Satellites.Fence()
	out := make([]v1.ReactorExecResponse, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { out[i] = s.runReactorCommandOn(ctx, n, cmd) })
	}
	wg.Wait()
	return out, nil
}

func (s *Service) runReactorCommandOn(
	ctx context.Context, node string, cmd wire.ReactorRequest,
) v1.ReactorExecResponse {
	out := v1.ReactorExecResponse{Node: node}
	peer, ok := s.Satellites.Peer(node)
	var err error
	var a wire.ReactorResponse
	if ok {
		a, err = peer.Reactor(ctx, cmd)
	} else {
		err = apicall.OfflineError(s.World(), node)
	}
	if err != nil {
		out.ExitCode, out.StderrUtf8 = -1, err.Error()
		return out
	}
	out.ExitCode, out.StdoutUtf8, out.StderrUtf8, out.ActiveNode = int64(a.ExitCode), a.Stdout, a.Stderr, a.ActiveNode
	return out
}
