package rest

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// reactorTime bounds how long a command about services may take: they may stop slowly.
const reactorTime = 6 * time.Minute

// reactorCommand is a request for a command about the services of nodes.
func reactorCommand(r *http.Request) (nodes []string, cmd wire.ReactorRequest, err error) {
	cmd.Verb = r.PathValue("verb")
	switch cmd.Verb {
	case "status", "evict":
		var in v1.ReactorExecRequest
		err = decode(r, &in, false)
		nodes, cmd.Name, cmd.Wait = in.Nodes, in.Resource, in.Wait
		if err == nil && cmd.Verb == "evict" && cmd.Name == "" {
			err = apierror.New(v1.FailInvalidRequest, "The request does not say what services are to go to another node.").
				Because("field 'resource' is missing").Fix("Name their configuration file; the verb status lists them.")
		}
	case "disable", "enable", "restart":
		var in v1.ReactorPluginRequest
		err = decode(r, &in, false)
		nodes, cmd.Name, cmd.Now = in.Nodes, in.Config, in.Now
		if err == nil && cmd.Name == "" {
			err = apierror.New(v1.FailInvalidRequest, "The request does not say which services it is about.").
				Because("field 'config' is missing").Fix("Name their configuration file; the verb status lists them.")
		}
	default:
		err = apierror.New(v1.FailInvalidRequest, "There is no command '%s' for services.", cmd.Verb).
			Because("the path ends with an unknown verb").Fix("Use status, evict, disable, enable or restart.")
	}
	if err == nil && len(nodes) == 0 {
		err = apierror.New(v1.FailInvalidRequest, "The request names no node.").Because("field 'nodes' is empty").Fix("Name at least one node.")
	}
	return nodes, cmd, err
}

// reactor runs a command about services on nodes, and answers what each of them has said. What
// has failed on one node is told among the answers.
func (s *Server) reactor(r *http.Request) (any, error) {
	nodes, cmd, err := reactorCommand(r)
	if err != nil {
		return nil, err
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	for _, n := range nodes {
		if _, ok := s.cfg.Engine.World().Nodes.Get(n); !ok {
			return nil, apicall.NotFound(v1.FailNotFoundNode, describe.NodeName(n), "Node", n)
		}
	}
	if dryRun(r) && cmd.Verb != "status" {
		return v1.Plan{Messages: []v1.ApiCallRc{apicall.Info(v1.Modified, "The services would be told to "+cmd.Verb+" on the nodes.")}}, nil
	}
	ctx, cancel := context.WithTimeout(r.Context(), reactorTime)
	defer cancel()
	cmd.Fence = s.cfg.Satellites.Fence()
	out := make([]v1.ReactorExecResponse, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { out[i] = s.reactorOn(ctx, n, cmd) })
	}
	wg.Wait()
	return out, nil
}

func (s *Server) reactorOn(ctx context.Context, node string, cmd wire.ReactorRequest) v1.ReactorExecResponse {
	out := v1.ReactorExecResponse{Node: node}
	peer, ok := s.cfg.Satellites.Peer(node)
	err := error(nil)
	var a wire.ReactorResponse
	if ok {
		a, err = peer.Reactor(ctx, cmd)
	} else {
		err = offline(s.cfg.Engine.World(), node)
	}
	if err != nil {
		out.ExitCode, out.StderrUtf8 = -1, err.Error()
		return out
	}
	out.ExitCode, out.StdoutUtf8, out.StderrUtf8, out.ActiveNode = int64(a.ExitCode), a.Stdout, a.Stderr, a.Active
	return out
}
