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

// report is the JSON of drbd-reactorctl's status.
type report struct {
	Promoter   []promoterStatus   `json:"promoter"`
	Prometheus []snippet.Exporter `json:"prometheus"`
	// The satellite has none of the other plugins.
	Debugger []any `json:"debugger"`
	UMH      []any `json:"umh"`
	AgentX   []any `json:"agentx"`
}

type promoterStatus struct {
	Resource string `json:"drbd_resource"`
	Path     string `json:"path"`
	Enabled  bool   `json:"enabled"`
	// PrimaryOn is a node, or "unknown".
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

const nowhere = "unknown"

func active(on bool) string {
	if on {
		return "active"
	}
	return "inactive"
}

func (c *call) node() string { return promoter.NodeName(c.ctx, c.Host) }

// primary is the node where a resource is promoted; empty for none.
func (c *call) primary(resource string) string {
	on, err := promoter.Primary(c.ctx, c.Host, resource)
	if err != nil {
		fmt.Fprintln(c.Err, err)
	}
	return on
}

func (c *call) status() error {
	out := report{Promoter: []promoterStatus{}, Prometheus: []snippet.Exporter{}, Debugger: []any{}, UMH: []any{}, AgentX: []any{}}
	var failed error
	for _, f := range c.files {
		s, _, err := c.read(f)
		if err != nil {
			// One file that is wrong hides no other.
			fmt.Fprintln(c.Err, err)
			failed = ErrUnsuccessful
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
		return errors.Join(json.NewEncoder(c.Out).Encode(out), failed)
	}
	for _, p := range out.Promoter {
		c.show(p)
	}
	return failed
}

func (c *call) statusOf(f file, r reactor.Service) promoterStatus {
	on, here := c.primary(r.Resource), c.node()
	p := promoterStatus{Resource: r.Resource, Path: f.now(), Enabled: f.enabled, PrimaryOn: on}
	if on == "" {
		p.PrimaryOn = nowhere
	}
	all := on == here
	p.Dependencies = []unit{{Name: "drbd-promote@" + r.Resource + ".service", Status: active(on == here), Freezer: "running"}}
	for _, e := range r.Start {
		runs, err := promoter.Runs(c.ctx, c.Host, e, r.Resource)
		if err != nil {
			fmt.Fprintln(c.Err, err)
		}
		all = all && runs
		p.Dependencies = append(p.Dependencies, unit{Name: e.Name(r.Resource), Status: active(runs), Freezer: "running"})
	}
	p.Status = active(all)
	p.Target = unit{Name: "drbd-services@" + r.Resource + ".target", Status: p.Status, Freezer: "running"}
	return p
}

func (c *call) show(p promoterStatus) {
	where := "node '" + p.PrimaryOn + "'"
	switch p.PrimaryOn {
	case nowhere:
		where = "no node that this one sees"
	case c.node():
		where = "this node"
	}
	fmt.Fprintf(c.Out, "%s:\nPromoter: Resource %s%s currently active on %s\n", strings.TrimSuffix(p.Path, off), p.Resource, state(file{enabled: p.Enabled}), where)
	if !p.Enabled {
		return
	}
	mark := map[string]string{"active": "●", "inactive": "○"}
	fmt.Fprintf(c.Out, "%s %s\n", mark[p.Status], p.Target.Name)
	for i, d := range p.Dependencies {
		branch := "├─"
		if i == len(p.Dependencies)-1 {
			branch = "└─"
		}
		fmt.Fprintf(c.Out, "%s %s %s\n", mark[d.Status], branch, d.Name)
	}
}
