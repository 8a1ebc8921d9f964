package switchover

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
)

// Shadow compares each node with what Holdfast would want on it, while LINSTOR runs. It copies the
// satellite's program to the nodes and changes nothing else. It is an error if Switch would refuse.
func (s *Switchover) Shadow(ctx context.Context, c Cluster) error {
	nodes, err := s.nodesOf(c.World)
	if err != nil {
		return err
	}
	return s.shadow(ctx, c, nodes)
}

func (s *Switchover) shadow(ctx context.Context, c Cluster, nodes []node) error {
	answers := make([]*link.PlanResponse, len(nodes))
	err := s.on(nodes, "Comparing devices and DRBD with the database", func(ctx context.Context, n node) (err error) {
		answers[slices.Index(nodes, n)], err = s.compare(ctx, n, desired.Node(c.World, n.Name, link.Fence{}))
		return err
	})(ctx)
	differences := 0
	for i, n := range nodes {
		differences += s.show(n, answers[i])
	}
	if err != nil {
		return err
	}
	return s.judge(c.Findings, differences)
}

func (s *Switchover) compare(ctx context.Context, n node, set link.Set) (*link.PlanResponse, error) {
	if err := s.copyProgram(satellite)(ctx, n); err != nil {
		return nil, err
	}
	request, err := json.Marshal(link.PlanRequest{Set: set})
	if err != nil {
		return nil, fmt.Errorf("encode what the node shall have: %w", err)
	}
	out, err := s.shell(ctx, n, programDir+satellite+" shadow", request)
	if err != nil {
		return nil, err
	}
	var answer link.PlanResponse
	if err := json.Unmarshal(out, &answer); err != nil {
		return nil, fmt.Errorf("read the satellite's answer: %w", err)
	}
	return &answer, nil
}

// show prints the differences of a node, and counts them.
func (s *Switchover) show(n node, answer *link.PlanResponse) int {
	if answer == nil {
		s.say("  %s: not compared", n.Name)
		return 0
	}
	if len(answer.Steps) == 0 {
		s.say("  %s: no difference", n.Name)
	}
	for _, step := range answer.Steps {
		switch p := step.Problem; {
		case p != nil:
			s.say("  %s: %s: %s\n      %s", n.Name, step.Resource, strings.TrimSpace(p.Message+" "+p.Cause), p.Correction)
		case step.Command == "":
			s.say("  %s: %s would wait: %s", n.Name, step.Resource, step.Reason)
		default:
			s.say("  %s: %s: %s\n      %s", n.Name, step.Resource, step.Reason, step.Command)
		}
	}
	return len(answer.Steps)
}
