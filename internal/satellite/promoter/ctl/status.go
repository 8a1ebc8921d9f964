package ctl

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

// report is the JSON format of drbd-reactorctl status.
type report struct {
	Promoter   []promoterStatus   `json:"promoter"`
	Prometheus []snippet.Exporter `json:"prometheus"`
	// The satellite does not implement the other plugins.
	Debugger []any `json:"debugger"`
	UMH      []any `json:"umh"`
	AgentX   []any `json:"agentx"`
}

type promoterStatus struct {
	Resource string `json:"drbd_resource"`
	Path     string `json:"path"`
	Enabled  bool   `json:"enabled"`
	// PrimaryOn is a node name or "unknown".
	PrimaryOn    string `json:"primary_on"`
	Target       unit   `json:"target"`
	Dependencies []unit `json:"dependencies"`
	Status       string `json:"status"`
}

type unit struct {
	Name    string `json:"name"`
	Status  string `json:"status"`
	Freezer string `json:"freezer"`
}

const unknownNode = "unknown"

func unitStatus(running bool) string {
	if running {
		return "active"
	}
	return "inactive"
}

func (c *invocation) localNode() string { return promoter.NodeName(c.ctx, c.Host) }

// primaryNode returns the node on which a resource is Primary, or "".
func (c *invocation) primaryNode(resource string) string {
	node, err := promoter.PrimaryNode(c.ctx, c.Host, resource)
	if err != nil {
		fmt.Fprintln(c.Err, err)
	}
	return node
}

func (c *invocation) status() error {
	out := report{
		Promoter:   []promoterStatus{},
		Prometheus: []snippet.Exporter{},
		Debugger:   []any{},
		UMH:        []any{},
		AgentX:     []any{},
	}
	var result error
	for _, f := range c.files {
		s, _, err := c.read(f)
		if err != nil {
			// An invalid file must not hide the other files.
			fmt.Fprintln(c.Err, err)
			result = ErrUnsuccessful
			continue
		}
		out.Prometheus = append(out.Prometheus, s.Exporters...)
		for _, r := range s.Services {
			if len(c.resources) == 0 || slices.Contains(c.resources, r.Resource) {
				out.Promoter = append(out.Promoter, c.statusOf(f, r))
			}
		}
	}
	if c.json {
		return errors.Join(json.NewEncoder(c.Out).Encode(out), result)
	}
	for _, p := range out.Promoter {
		c.show(p)
	}
	return result
}

func (c *invocation) statusOf(f file, r reactor.Service) promoterStatus {
	primary, local := c.primaryNode(r.Resource), c.localNode()
	p := promoterStatus{Resource: r.Resource, Path: f.currentPath(), Enabled: f.enabled, PrimaryOn: primary}
	if primary == "" {
		p.PrimaryOn = unknownNode
	}
	allRunning := primary == local
	p.Dependencies = []unit{{
		Name:    "drbd-promote@" + r.Resource + ".service",
		Status:  unitStatus(primary == local),
		Freezer: "running",
	}}
	for _, e := range r.Start {
		running, err := promoter.IsRunning(c.ctx, c.Host, e, r.Resource)
		if err != nil {
			fmt.Fprintln(c.Err, err)
		}
		allRunning = allRunning && running
		p.Dependencies = append(p.Dependencies, unit{
			Name:    e.Name(r.Resource),
			Status:  unitStatus(running),
			Freezer: "running",
		})
	}
	p.Status = unitStatus(allRunning)
	p.Target = unit{Name: "drbd-services@" + r.Resource + ".target", Status: p.Status, Freezer: "running"}
	return p
}

func (c *invocation) show(p promoterStatus) {
	location := "node '" + p.PrimaryOn + "'"
	switch p.PrimaryOn {
	case unknownNode:
		location = "an unknown node or none (this node sees no Primary)"
	case c.localNode():
		location = "this node"
	}
	fmt.Fprintf(c.Out, "%s:\nPromoter: Resource %s%s currently active on %s\n",
		strings.TrimSuffix(p.Path, disabledSuffix), p.Resource, disabledLabel(file{enabled: p.Enabled}), location)
	if !p.Enabled {
		return
	}
	symbol := map[string]string{"active": "●", "inactive": "○"}
	fmt.Fprintf(c.Out, "%s %s\n", symbol[p.Status], p.Target.Name)
	for i, d := range p.Dependencies {
		branch := "├─"
		if i == len(p.Dependencies)-1 {
			branch = "└─"
		}
		fmt.Fprintf(c.Out, "%s %s %s\n", symbol[d.Status], branch, d.Name)
	}
}
