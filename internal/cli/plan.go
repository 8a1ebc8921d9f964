package cli

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// showPlan prints the result of a dry run.
func (c *Call) showPlan(p *v1.Plan, raw []byte) error {
	if c.Globals.MachineReadable {
		if err := c.PrintJSON(json.RawMessage(raw)); err != nil || c.IsLinstor() {
			return err
		}
		return c.ShowProblems(p.Messages)
	}
	show := c.showFullPlan
	if c.PlacementOnly {
		show = c.showPlacementAndProblems
	}
	if err := show(p); err != nil {
		return err
	}
	if v1.HasError(p.Messages) {
		return &Exit{Code: ExitAPI}
	}
	return nil
}

func (c *Call) showPlacementAndProblems(p *v1.Plan) error {
	if err := c.showPlacement(p.Placement); err != nil {
		return err
	}
	for _, rc := range p.Messages {
		if isProblem(rc) {
			c.ShowReply(rc)
		}
	}
	return nil
}

func (c *Call) showFullPlan(p *v1.Plan) error {
	c.Printf("%s\n", c.Paint("DRY RUN: nothing was changed", table.Yellow))
	if !c.IsLinstor() {
		c.Printf("%s", planSummary(p))
	}
	for _, rc := range p.Messages {
		// The list of changes has the objects, without wording them as done.
		if c.IsLinstor() || isProblem(rc) || !hasOnlyUUID(rc) {
			c.ShowReply(rc)
		}
	}
	isEmpty := len(p.Changes) == 0 && len(p.Nodes) == 0 && len(p.Placement) == 0
	if isEmpty && (c.IsLinstor() || !v1.HasError(p.Messages)) {
		c.Printf("Nothing would be changed.\n")
	}
	c.showPlanChanges(p.Changes)
	for _, n := range p.Nodes {
		c.ShowNodePlan(n)
	}
	c.showRedundancyChanges(p.Redundancy)
	if len(p.Placement) > 0 {
		c.Printf("\n")
	}
	return c.showPlacement(p.Placement)
}

// planSummary returns the lines that say whether a change would succeed, how large it is, and what it would destroy.
func planSummary(p *v1.Plan) string {
	if v1.HasError(p.Messages) {
		return "The command would fail.\n"
	}
	counts := map[v1.PlanAction]int{}
	for _, ch := range p.Changes {
		counts[ch.Action]++
	}
	var nodes, destroying []string
	for _, n := range p.Nodes {
		nodes = append(nodes, n.Node)
		if slices.ContainsFunc(n.Steps, func(s v1.PlanStep) bool { return s.Destructive }) {
			destroying = append(destroying, n.Node)
		}
	}
	text := ""
	if len(p.Changes) > 0 {
		text = fmt.Sprintf("Objects: %d to create, %d to change, %d to delete.\n",
			counts[v1.PlanActionCreate], counts[v1.PlanActionModify], counts[v1.PlanActionDestroy])
	}
	if len(nodes) > 0 {
		text += "Nodes: " + strings.Join(nodes, ", ") + ".\n"
	}
	if len(destroying) > 0 {
		text += "Steps that destroy data: on " + strings.Join(destroying, ", ") + ".\n"
	}
	return text
}

func (c *Call) showPlanChanges(changes []v1.PlanChange) {
	if len(changes) == 0 {
		return
	}
	c.Printf("\nChanges:\n")
	symbols := map[v1.PlanAction]string{
		v1.PlanActionCreate:  c.Paint("+", table.Lime),
		v1.PlanActionModify:  c.Paint("~", table.Yellow),
		v1.PlanActionDestroy: c.Paint("-", table.Red),
	}
	for _, ch := range changes {
		symbol, ok := symbols[ch.Action]
		if !ok {
			symbol = "?"
		}
		line := fmt.Sprintf("  %s %s %s", symbol, ch.Object, ch.Name)
		if ch.Node != "" {
			line += " on " + ch.Node
		}
		if ch.Details != "" {
			line += ": " + ch.Details
		}
		c.Printf("%s\n", line)
	}
}

// ShowNodePlan prints the steps of one node.
func (c *Call) ShowNodePlan(n v1.NodePlan) {
	switch {
	case !n.Reachable:
		c.Printf("\nNode %s: %s\n", n.Node, c.Paint(strings.TrimSpace("cannot be queried. "+n.Reason), table.Red))
	case len(n.Steps) == 0:
		c.Printf("\nNode %s: no immediate steps\n", n.Node)
	default:
		c.Printf("\nNode %s:\n", n.Node)
	}
	for i, s := range n.Steps {
		command := cmp.Or(s.Command, "(no command)")
		if s.Destructive {
			command = c.Paint(command, table.Red) + "   (destroys data)"
		}
		c.Printf("  %2d. %s\n", i+1, command)
		var details []string
		if s.Resource != "" {
			object := s.Resource
			if s.Volume != nil {
				object += fmt.Sprintf("/%d", *s.Volume)
			}
			details = append(details, object)
		}
		if s.Layer != "" {
			details = append(details, s.Layer)
		}
		if s.Reason != "" {
			details = append(details, s.Reason)
		}
		if len(details) > 0 {
			c.Printf("      for: %s\n", strings.Join(details, ", "))
		}
		if s.Effect != "" {
			c.Printf("      effect: %s\n", s.Effect)
		}
	}
}

func (c *Call) showRedundancyChanges(changes []v1.RedundancyChange) {
	if len(changes) == 0 {
		return
	}
	c.Printf("\nRedundancy:\n")
	for _, r := range changes {
		c.Printf("  %s: %s -> %s\n", r.Resource, r.Before, r.After)
		if r.Warning != "" {
			c.Printf("    %s\n", c.Paint(r.Warning, table.Red))
		}
	}
}

func (c *Call) showPlacement(list []v1.PlacementDecision) error {
	if len(list) == 0 {
		return nil
	}
	c.Printf("Placement:\n")
	t := c.Table().Fit(c.Env.Width).Columns("Node", "StoragePool", "Decision").RightColumns("Score").Columns("Reason")
	for _, v := range list {
		color := table.None
		switch strings.ToLower(v.Decision) {
		case "chosen", "selected":
			color = table.Lime
		case "rejected", "excluded":
			color = table.Red
		}
		score := ""
		if v.Score != 0 {
			score = fmt.Sprintf("%.2f", v.Score)
		}
		t.Row(table.Text(v.Node), table.Text(v.StoragePool), table.Colored(v.Decision, color), table.Text(score),
			table.Text(v.Reason))
	}
	return t.Render(c.Env.Out)
}
