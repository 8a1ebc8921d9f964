package doctor

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Apply turns the user's choice into repair requests for the replicas. The diagnosis must be current.
func Apply(tx *model.Tx, d *model.Definition, diagnosis v1.Diagnosis, in v1.DoctorRequest) ([]v1.ApiCallRc, error) {
	switch {
	case in.Survivor != "" && in.Reconnect:
		return nil, apierror.New(v1.FailInvalidRequest, "Only one repair method can be selected.").
			Because("field 'survivor' and field 'reconnect' are both set").Fix("Omit one of them.")
	case in.Survivor != "":
		return resolveSplitBrain(tx, d, diagnosis, in)
	case in.Reconnect:
		return reconnect(tx, d, diagnosis)
	}
	return nil, apierror.New(v1.FailInvalidRequest, "No repair method was selected.").
		Because("neither field 'survivor' nor field 'reconnect' is set").
		Fix("Set 'reconnect' to reconnect nodes whose data has not diverged, " +
			"or set 'survivor' to the node whose data should be kept.")
}

func reconnect(tx *model.Tx, d *model.Definition, diagnosis v1.Diagnosis) ([]v1.ApiCallRc, error) {
	if n := Heal(tx, d, diagnosis); n > 0 {
		return []v1.ApiCallRc{{
			RetCode: v1.Modified,
			Message: fmt.Sprintf("The safe repair actions for %s were started.", resourceName(d.Name)),
			Details: strings.Join(describeActions(diagnosis), ", "),
			ObjRefs: refs(d),
		}}, nil
	}
	if len(diagnosis.Choices) > 0 {
		return nil, apierror.New(v1.FailInvalidResourceState,
			"The nodes of %s cannot be reconnected without discarding data.", resourceName(d.Name)).
			Because("%s", describeFindings(diagnosis)).Fix("Choose the node whose data should be kept: %s",
			choiceCommands(diagnosis)).Ref("RscDfn", d.Name)
	}
	if slices.ContainsFunc(diagnosis.Findings, func(f v1.DoctorFinding) bool {
		return f.Kind == v1.DoctorStandAlone || f.Kind == v1.DoctorUnrelated || f.Kind == v1.DoctorPossibleSplitBrain
	}) {
		return nil, apierror.New(v1.FailInvalidResourceState, "The nodes of %s cannot be reconnected at this time.",
			resourceName(d.Name)).
			Because("%s", describeFindings(diagnosis)).
			Fix("Resolve these problems and repeat the command.").Ref("RscDfn", d.Name)
	}
	return []v1.ApiCallRc{{
		RetCode: v1.WarnNotFound,
		Message: fmt.Sprintf("No connection of %s is StandAlone; nothing was done.", resourceName(d.Name)),
		ObjRefs: refs(d),
	}}, nil
}

// WithoutIneffective removes from a diagnosis the actions that have been tried without success.
func WithoutIneffective(diagnosis v1.Diagnosis) v1.Diagnosis {
	diagnosis.SafeActions = slices.DeleteFunc(slices.Clone(diagnosis.SafeActions), func(a v1.DoctorAction) bool {
		return a.Ineffective
	})
	return diagnosis
}

// Heal requests the safe actions of a diagnosis and returns their number.
func Heal(tx *model.Tx, d *model.Definition, diagnosis v1.Diagnosis) int {
	for _, a := range diagnosis.SafeActions {
		if a.Kind != v1.DoctorMarkUpToDate {
			countAttempt(tx, d.Name, a)
			requestReconnect(tx, d.Name, a.Node, a.Peer, false)
			requestReconnect(tx, d.Name, a.Peer, a.Node, false)
		}
	}
	for _, a := range diagnosis.SafeActions {
		r, ok := tx.Resources.Get(d.Name, a.Node)
		switch {
		case !ok || r.DRBD == nil: // deleted since the diagnosis
		case a.Kind == v1.DoctorRestart:
			updateDRBD(tx, r, func(d *model.ReplicaDRBD) { d.Restart = true })
		case a.Kind == v1.DoctorMarkUpToDate:
			requestMarkUpToDate(tx, r)
		}
	}
	return len(diagnosis.SafeActions)
}

// countAttempt counts an attempt to reconnect two nodes.
func countAttempt(tx *model.Tx, definition string, a v1.DoctorAction) {
	r, ok := tx.Resources.Get(definition, a.Node)
	if !ok || r.DRBD == nil {
		return
	}
	next := model.ReconnectAttempts{StateKey: a.Situation, Count: 1, Last: tx.Now}
	if before := r.DRBD.Attempts[a.Peer]; before.StateKey == a.Situation && tx.Now.Sub(before.Last) < requestTimeout {
		next.Count += before.Count
	}
	updateDRBD(tx, r, func(d *model.ReplicaDRBD) {
		d.Attempts = maps.Clone(d.Attempts)
		if d.Attempts == nil {
			d.Attempts = map[string]model.ReconnectAttempts{}
		}
		d.Attempts[a.Peer] = next
	})
}

func resolveSplitBrain(
	tx *model.Tx, d *model.Definition, diagnosis v1.Diagnosis, in v1.DoctorRequest,
) ([]v1.ApiCallRc, error) {
	i := slices.IndexFunc(diagnosis.Choices, func(c v1.DoctorChoice) bool {
		return slices.ContainsFunc(append([]string{c.Survivor}, c.SameData...), func(n string) bool {
			return model.Key(n) == model.Key(in.Survivor)
		})
	})
	if i < 0 {
		return nil, invalidSurvivorError(d, diagnosis, in.Survivor)
	}
	c := diagnosis.Choices[i]
	if len(c.Victims) == 0 {
		return markLastReplica(tx, d, diagnosis, c)
	}
	if len(c.InUse) > 0 {
		return nil, apierror.New(v1.FailInUse, "%s cannot discard its data on %s.",
			capitalize(resourceName(d.Name)), strings.Join(c.InUse, " and ")).
			Because("it is in use there").Fix("Unmount it or stop the application that uses it on %s.",
			strings.Join(c.InUse, " and ")).
			Ref("RscDfn", d.Name).Ref("Node", c.InUse[0])
	}
	if !in.WithoutSnapshot && len(c.NoSnapshot) > 0 {
		return nil, apierror.New(v1.FailSnapshotsNotSupported,
			"Nothing was done, because the data that %s would discard cannot be saved in a snapshot.",
			strings.Join(c.Victims, " and ")).
			Because("%s Field 'without_snapshot' is not set", strings.Join(c.NoSnapshot, " ")).
			Fix("Copy any data that you need from those nodes, then repeat the command with --without-snapshot. %s",
				c.Loss).Ref("RscDfn", d.Name)
	}
	if len(replicasOn(tx, d.Name, c.Victims)) != len(c.Victims) {
		return nil, invalidSurvivorError(d, diagnosis, in.Survivor)
	}
	cancelPendingDiscards(tx, d.Name)
	survivors := append([]string{c.Survivor}, c.SameData...)
	out := v1.ApiCallRc{
		RetCode: v1.Modified,
		Details: c.Loss,
		ObjRefs: refs(d),
		Message: fmt.Sprintf("The data of %s on %s is kept; %s will resync from it.",
			resourceName(d.Name), c.Survivor, strings.Join(c.Victims, " and ")),
	}
	if in.WithoutSnapshot {
		requestDiscard(tx, d.Name, c.Victims, survivors)
	} else {
		s := snapshotThenDiscard(tx, d, replicasOn(tx, d.Name, c.Victims), survivors)
		out.Message = fmt.Sprintf("The data of %s on %s is kept; %s will resync from it once its own data has been "+
			"saved in snapshot '%s'.",
			resourceName(d.Name), c.Survivor, strings.Join(c.Victims, " and "), s.Name)
		out.ObjRefs["Snapshot"] = s.Name
		out.Details += fmt.Sprintf(" The request is pending until the snapshot has been taken; "+
			"'holdfast doctor %s' shows what it is waiting for.", d.Name)
	}
	// Also take the safe actions for the other nodes.
	Heal(tx, d, diagnosis)
	return append([]v1.ApiCallRc{out}, offlineWarnings(d, diagnosis)...), nil
}

// offlineWarnings warns that the choice of a survivor does not cover the nodes that could not be examined.
func offlineWarnings(d *model.Definition, diagnosis v1.Diagnosis) (out []v1.ApiCallRc) {
	for _, f := range diagnosis.Findings {
		if f.Kind != v1.DoctorUnreachable {
			continue
		}
		out = append(out, v1.ApiCallRc{
			RetCode:    v1.WarnNotConnected,
			Message:    "The choice does not apply to " + strings.Join(f.Nodes, " and ") + ".",
			Cause:      "the data on an offline node cannot be compared, so the split brain may return with the node",
			Correction: fmt.Sprintf("When it is online again, run 'holdfast doctor %s'.", d.Name),
			ObjRefs:    refs(d),
		})
	}
	return out
}

// markLastReplica requests that the last diskful replica be marked UpToDate.
func markLastReplica(
	tx *model.Tx, d *model.Definition, diagnosis v1.Diagnosis, c v1.DoctorChoice,
) ([]v1.ApiCallRc, error) {
	cancelPendingDiscards(tx, d.Name)
	rs := replicasOn(tx, d.Name, []string{c.Survivor})
	if len(rs) == 0 {
		return nil, invalidSurvivorError(d, diagnosis, c.Survivor)
	}
	requestMarkUpToDate(tx, rs[0])
	return []v1.ApiCallRc{{
		RetCode: v1.Modified,
		Details: c.Loss,
		ObjRefs: refs(d),
		Message: fmt.Sprintf("The last diskful replica of %s, on %s, is being marked UpToDate.",
			resourceName(d.Name), c.Survivor),
	}}, nil
}

func requestMarkUpToDate(tx *model.Tx, r *model.Resource) {
	now := tx.Now
	updateDRBD(tx, r, func(d *model.ReplicaDRBD) { d.MarkUpToDate, d.RepairRequested = true, &now })
}

// requestDiscard requests that the victims discard their data in favor of the survivors.
func requestDiscard(tx *model.Tx, definition string, victims, survivors []string) {
	for _, victim := range victims {
		for _, survivor := range survivors {
			requestReconnect(tx, definition, survivor, victim, false)
			requestReconnect(tx, definition, victim, survivor, true)
		}
	}
}

// replicasOn returns the DRBD replicas on the given nodes.
func replicasOn(tx *model.Tx, definition string, nodes []string) []*model.Resource {
	var out []*model.Resource
	for _, n := range nodes {
		if r, ok := tx.Resources.Get(definition, n); ok && r.DRBD != nil {
			out = append(out, r)
		}
	}
	return out
}

func invalidSurvivorError(d *model.Definition, diagnosis v1.Diagnosis, node string) error {
	f := apierror.New(v1.FailInvalidResourceState, "'%s' cannot be the survivor for %s.",
		node, resourceName(d.Name)).Ref("RscDfn", d.Name)
	if len(diagnosis.Choices) == 0 {
		if len(diagnosis.SafeActions) > 0 {
			return f.Because("no data has to be discarded").Fix("Use 'holdfast doctor %s --reconnect'.", d.Name)
		}
		return f.Because("there is no split brain that discarding data would resolve. %s", describeFindings(diagnosis)).
			Fix("See 'holdfast doctor %s'.", d.Name)
	}
	return f.Because("it is unreachable, has no usable data, or another node has all of its data and more").
		Fix("Possible choices: %s", choiceCommands(diagnosis))
}

// requestReconnect requests that a replica reconnect to a peer, optionally discarding its own data.
func requestReconnect(tx *model.Tx, definition, node, peer string, discard bool) {
	r, ok := tx.Resources.Get(definition, node)
	if !ok || r.DRBD == nil {
		return
	}
	withPeer := func(list []string) []string {
		if slices.ContainsFunc(list, func(n string) bool { return model.Key(n) == model.Key(peer) }) {
			return list
		}
		return append(slices.Clone(list), peer)
	}
	updateDRBD(tx, r, func(d *model.ReplicaDRBD) {
		now := tx.Now
		// Actions that an earlier diagnosis allowed may no longer be safe.
		d.RepairRequested, d.Restart, d.MarkUpToDate = &now, false, false
		isPeer := func(n string) bool { return model.Key(n) == model.Key(peer) }
		if discard {
			d.Discard = withPeer(d.Discard)
			d.Reconnect = without(d.Reconnect, isPeer)
			d.RetractDiscard = without(d.RetractDiscard, isPeer)
			return
		}
		if slices.ContainsFunc(d.Discard, isPeer) {
			d.Discard, d.RetractDiscard = without(d.Discard, isPeer), withPeer(d.RetractDiscard)
		}
		d.Reconnect = withPeer(d.Reconnect)
	})
}

// describeActions describes the safe actions of a diagnosis.
func describeActions(diagnosis v1.Diagnosis) []string {
	var out []string
	for _, a := range diagnosis.SafeActions {
		if a.Kind == v1.DoctorMarkUpToDate {
			out = append(out, a.Node+" marks its data UpToDate")
			continue
		}
		out = append(out, a.Node+" – "+a.Peer+" reconnect")
	}
	return out
}

func describeFindings(diagnosis v1.Diagnosis) string {
	var out []string
	for _, f := range diagnosis.Findings {
		out = append(out, f.Message)
	}
	if len(out) == 0 {
		return "No problems were found."
	}
	return strings.Join(out, " ")
}

func choiceCommands(diagnosis v1.Diagnosis) string {
	var out []string
	for _, c := range diagnosis.Choices {
		out = append(out, "'"+c.Command+"'")
	}
	return strings.Join(out, " or ")
}

func refs(d *model.Definition) map[string]string { return map[string]string{"RscDfn": d.Name} }

func capitalize(s string) string { return strings.ToUpper(s[:1]) + s[1:] }
