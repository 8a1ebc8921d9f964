package sim_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const (
	targetsPath  = "/api/v2/iscsi"
	targetPrefix = "iqn.2026-01.com.example:"
	numTargets   = 2
)

// hasTargets reports whether the run includes gateway targets, which need DRBD.
func (s *simulation) hasTargets() bool { return s.replicated && (*withOperations || s.seed%20 == 2) }

// startPromoter starts the promoter of a satellite that has just started.
func (s *simulation) startPromoter(m *machine) {
	if !s.hasTargets() {
		return
	}
	if m.services == nil {
		m.services = simhost.NewServices(m.Machine, simhost.NewServiceTracker())
	} else {
		m.stopPromoter()
	}
	ctx, cancel := context.WithCancel(context.Background())
	m.stopPromoter = cancel
	go promoter.Run(ctx, promoter.Config{Host: m.Machine.Process(), Log: s.log, Targets: m.Targets,
		Node: func(context.Context) string { return m.Name }, IsManaged: func(string) bool { return true }})
}

func (s *simulation) stopPromoters() {
	for _, m := range s.machines {
		if m.stopPromoter != nil {
			m.stopPromoter()
		}
	}
}

func (s *simulation) targetOps() []weightedOp {
	request := func(method, action string) func() op {
		return func() op {
			return op{method: method,
				path: fmt.Sprint(targetsPath, "/", targetPrefix, "t", s.rnd.IntN(numTargets), action)}
		}
	}
	return []weightedOp{{40, s.createTarget}, {40, request("POST", "/stop")}, {40, request("POST", "/start")},
		{20, request("DELETE", "")}}
}

func (s *simulation) createTarget() op {
	const body = `{"iqn":"%st%d","service_ips":["10.0.0.10%[2]d/24"],"resource_group":"grp",
		"volumes":[{"number":1,"size_kib":8192}]}`
	return op{method: "POST", path: targetsPath,
		body: json.RawMessage(fmt.Sprintf(body, targetPrefix, s.rnd.IntN(numTargets)))}
}

// servingHosts returns the hosts that export the volume of a target.
func (s *simulation) servingHosts(resource string) (out []string) {
	for _, n := range sortedKeys(s.machines) {
		if slices.Contains(s.machines[n].services.Running(), "lu1_"+resource) {
			out = append(out, n)
		}
	}
	return out
}

// checkTargetResult checks that no online host serves a target when its stop or deletion is shown as succeeded.
// A target may fail right after its start, so only pendingTargets checks that it is served.
func (s *simulation) checkTargetResult(w *model.World, o *model.Operation) {
	t, exists := w.TargetOf(o.Resources[0])
	if o.State() != v1.OperationSucceeded || (exists && t.ShouldRun()) {
		return
	}
	if hosts := s.servingHosts(o.Resources[0]); slices.ContainsFunc(hosts, w.Online) {
		s.fail("target %s is shown as stopped, but it is served by %v", o.Subject, hosts)
	}
}

// pendingTargets lists the targets whose services on the hosts differ from the accepted requests.
func (s *simulation) pendingTargets(w *model.World) (out []string) {
	for i := 0; i < numTargets && s.hasTargets(); i++ {
		name, want := fmt.Sprint("t", i), 0
		if t, exists := w.TargetOf(name); exists && t.ShouldRun() {
			want = 1
		}
		if hosts := s.servingHosts(name); len(hosts) != want {
			out = append(out, fmt.Sprintf("target %s is served by %v, want %d hosts", name, hosts, want))
		}
	}
	return out
}
