package switchover

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
)

// Shadow compares each node with Holdfast's desired state while LINSTOR keeps running. It copies the
// satellite binary to the nodes and changes nothing else. It returns an error if Switch would reject the
// cluster.
func (s *Switchover) Shadow(ctx context.Context, c Cluster) error {
	nodes, err := s.nodesOf(c.World)
	if err != nil {
		return err
	}
	return s.shadow(ctx, c, nodes)
}

func (s *Switchover) shadow(ctx context.Context, c Cluster, nodes []node) error {
	responses := make([]*link.PlanResponse, len(nodes))
	err := s.onNodes(nodes, "Comparing devices and DRBD with the database",
		func(ctx context.Context, n node) (err error) {
			responses[slices.Index(nodes, n)], err = s.compare(ctx, n, desired.Node(c.World, n.Name, link.Fence{}))
			return err
		})(ctx)
	var differences []string
	for i, n := range nodes {
		differences = append(differences, s.printDifferences(n, responses[i])...)
	}
	if err != nil {
		return err
	}
	return s.evaluate(c.Findings, differences)
}

func (s *Switchover) compare(ctx context.Context, n node, set link.Set) (*link.PlanResponse, error) {
	if err := s.copyBinary(satellite)(ctx, n); err != nil {
		return nil, err
	}
	request, err := json.Marshal(link.PlanRequest{Set: set})
	if err != nil {
		return nil, fmt.Errorf("cannot encode the desired state of the node: %w", err)
	}
	out, err := s.shell(ctx, n, binaryDir+satellite+" shadow", request)
	if err != nil {
		return nil, err
	}
	var response link.PlanResponse
	if err := json.Unmarshal(out, &response); err != nil {
		return nil, fmt.Errorf("cannot decode the satellite's response: %w", err)
	}
	return &response, nil
}

// printDifferences prints the differences found on a node and returns their IDs.
func (s *Switchover) printDifferences(n node, response *link.PlanResponse) (ids []string) {
	if response == nil {
		s.printOnce("  %s: not compared", n.Name)
		return nil
	}
	if len(response.Steps) == 0 {
		s.printOnce("  %s: no difference", n.Name)
	}
	for _, step := range response.Steps {
		text := n.Name + ": " + step.Resource
		switch p := step.Problem; {
		case p != nil:
			text += ": " + strings.TrimSpace(p.Message+" "+p.Cause) + "\n      " + p.Correction
		case step.Command == "":
			text += " would wait: " + step.Reason
		default:
			text += ": " + step.Reason + "\n      " + step.Command
		}
		ids = append(ids, s.printDecision(text, text))
	}
	return ids
}
