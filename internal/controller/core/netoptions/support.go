package netoptions

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// CheckSettings rejects a change that gives an existing replica a setting that its node cannot apply.
func CheckSettings(tx *model.Tx) error {
	var switchErr error // reported last, because its correction is in vain if a node does not have TLS
	for _, d := range reconfiguredDefinitions(tx) {
		old, existed := tx.Base().Definitions.Get(d.Name)
		if !existed {
			continue
		}
		for r := range tx.Resources.Under(d.Name) {
			previous, existed := tx.Base().Resources.Get(d.Name, r.Node)
			// Getting a disk changes no setting, although more of them then apply.
			if !existed || !usesDRBD(r) || !usesDRBD(previous) || previous.Diskless != r.Diskless ||
				previous.Toggle != r.Toggle {
				continue
			}
			before, after := desired.Settings(tx.Base(), old, previous), desired.Settings(tx.World, d, r)
			dropAutomaticOptions(before, old, old)
			dropAutomaticOptions(after, d, old)
			if err := checkNewGaps(tx, d, before, after); err != nil {
				return err
			}
			switchErr = cmp.Or(switchErr, checkTLSChange(tx, r, before, after))
		}
	}
	return switchErr
}

func checkNewGaps(tx *model.Tx, d *model.Definition, before, after *link.DRBD) error {
	for _, g := range findGaps(tx.World, after) {
		isNewPeer := g.peer != "" && !slices.ContainsFunc(before.Nodes, func(n link.DRBDNode) bool {
			return n.Name == g.peer
		})
		if !isNewPeer && !slices.Contains(findGaps(tx.Base(), before), g) {
			return g.refusal(d)
		}
	}
	return nil
}

// CheckNewReplicas rejects a change that adds, activates or plans to move a replica on a node that cannot apply its
// settings.
func CheckNewReplicas(tx *model.Tx) error {
	for _, d := range touchedDefinitions(tx) {
		for _, r := range newReplicas(tx, d) {
			isFatal := func(g gap) bool { return g.preventsConnection || !isTolerated(tx.Base(), d, g) }
			if err := checkNewReplica(tx.World, d, r, isFatal); err != nil {
				return err
			}
		}
		if err := checkActivations(tx, d); err != nil {
			return err
		}
	}
	return nil
}

// checkActivations rejects activating a replica that could not connect. Its connections are new, so they need TLS.
func checkActivations(tx *model.Tx, d *model.Definition) error {
	active := slices.DeleteFunc(tx.Resources.AppendUnder(nil, d.Name), func(r *model.Resource) bool {
		return !usesDRBD(r) || r.Inactive
	})
	for _, r := range active {
		if old, existed := tx.Base().Resources.Get(d.Name, r.Node); existed && old.Inactive && len(active) > 1 {
			if err := checkNewReplica(tx.World, d, r, concernsTLS); err != nil {
				return err
			}
		}
	}
	return nil
}

func concernsTLS(g gap) bool { return g.key == keyTLS }

// CheckRecreation rejects deleting and creating the replicas of a resource if they could not connect afterwards. Their
// connections may work only because they are older than the demand for TLS, or than the failure of a tlshd.
func CheckRecreation(w *model.World, d *model.Definition) error {
	// A tiebreaker is placed again, on a node that is ready.
	recreated := slices.DeleteFunc(w.Resources.AppendUnder(nil, d.Name), func(r *model.Resource) bool {
		return !usesDRBD(r) || r.Diskless == model.Tiebreaker || !w.Online(r.Node)
	})
	if len(recreated) < 2 {
		return nil
	}
	for _, r := range recreated {
		if err := checkNewReplica(w, d, r, concernsTLS); err != nil {
			return err
		}
	}
	return nil
}

func checkNewReplica(w *model.World, d *model.Definition, r *model.Resource, isFatal func(gap) bool) error {
	for _, g := range gapsOf(w, d, r) {
		if isFatal(g) {
			return g.refusal(d)
		}
	}
	if err := checkHandshakeDaemon(w, d, r.Node); err != nil {
		return err
	}
	if problem := whyPeersLackTLS(w, d, r.Node); problem != "" {
		return apierror.New(v1.FailInvalidProp, "Resource '%s' cannot get a replica on node '%s'.", d.Name, r.Node).
			Because("%s", problem).Fix("Remove that cause and run 'node reconnect', or set '%s' to no.", keyTLS).
			Ref("RscDfn", d.Name).Ref("Node", r.Node)
	}
	return nil
}

// newReplicas includes stand-ins for the replicas that newly planned moves will create.
func newReplicas(tx *model.Tx, d *model.Definition) (out []*model.Resource) {
	for r := range tx.Resources.Under(d.Name) {
		if _, existed := tx.Base().Resources.Get(d.Name, r.Node); !existed && usesDRBD(r) {
			out = append(out, r)
		}
	}
	if d.Moves == nil || !model.HasLayer(d.Stack, v1.LayerTypeDrbd) {
		return out
	}
	old, _ := tx.Base().Definitions.Get(d.Name)
	for _, m := range d.Moves.Moves {
		wasPlanned := old != nil && old.Moves != nil && slices.Contains(old.Moves.Moves, m)
		if _, exists := tx.Resources.Get(d.Name, m.To.Node); m.To.Node != "" && !exists && !wasPlanned {
			r := &model.Resource{Definition: d.Name, Node: m.To.Node, DRBD: &model.ReplicaDRBD{}}
			for _, vd := range d.Volumes {
				r.Volumes = append(r.Volumes, model.Volume{Number: vd.Number, Pool: m.To.Pool})
			}
			out = append(out, r)
		}
	}
	return out
}

// isTolerated reports whether the resource, or another one on the node, already runs without the setting. There is an
// alert for that, and one old setting must not stop all provisioning.
func isTolerated(w *model.World, d *model.Definition, g gap) bool {
	for _, r := range slices.AppendSeq(w.Resources.AppendUnder(nil, d.Name), w.ResourcesOn(g.node)) {
		owner, ok := w.Definitions.Get(r.Definition)
		if ok && usesDRBD(r) && slices.ContainsFunc(gapsOf(w, owner, r), func(o gap) bool {
			return o.key == g.key && o.value == g.value
		}) {
			return true
		}
	}
	return false
}

func usesDRBD(r *model.Resource) bool {
	return r.DRBD != nil && r.Deleting == nil && model.HasLayer(r.Stack, v1.LayerTypeDrbd)
}

// reconfiguredDefinitions returns the definitions whose DRBD settings may have changed. A transaction touches those
// that inherit from a changed group, node or connection, but not those that inherit from the controller.
func reconfiguredDefinitions(tx *model.Tx) []*model.Definition {
	if tx.Touched().All && !maps.Equal(replicationProps(tx.Props()), replicationProps(tx.Base().Props())) {
		return slices.Collect(tx.Definitions.All)
	}
	return touchedDefinitions(tx)
}

func replicationProps(all map[string]string) map[string]string {
	out := maps.Clone(all)
	maps.DeleteFunc(out, func(key, _ string) bool {
		isOption := strings.HasPrefix(key, "DrbdOptions/") && strings.Count(key, "/") == 2
		return !isOption && key != desired.KeyProxy && key != desired.KeyOutsideAddress
	})
	return out
}

func touchedDefinitions(tx *model.Tx) (out []*model.Definition) {
	for _, key := range slices.Sorted(maps.Keys(tx.Touched().Definitions)) {
		if d, ok := tx.Definitions.Get(key); ok {
			out = append(out, d)
		}
	}
	return out
}
