package explain

import (
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Property keys of the automatic actions.
const (
	keyAutoDiskful = "DrbdOptions/auto-diskful"
	keyVerify      = "DrbdOptions/Net/verify-alg"
	keyAutoVerify  = "DrbdOptions/auto-verify-alg"
	keyVerifyOff   = "DrbdOptions/auto-verify-algo-disable"
	keyBlockSize   = "DrbdOptions/Disk/block-size"
	keyFreezeBlock = "Linstor/Drbd/freeze-block-size"
)

// formatTime formats a time for display.
func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// explainAutoDiskful explains when a diskless replica that is in use automatically gets a disk.
func explainAutoDiskful(w *model.World, d *model.Definition, r *model.Resource) (missing, reason, fix string) {
	st, ok := w.ResourceStatus.Get(d.Name, r.Node)
	diskless := r.Diskless != model.Diskful && r.Toggle == model.ToggleNone && r.Deleting == nil
	inUse := ok && st.InUseSince != nil && replica.IsInUse(w, r)
	if !diskless || !inUse {
		return "", "", ""
	}
	v, _ := prop.Get(keyAutoDiskful, w.ExtendScopeToReplica(w.Scope(d), r.Node, r.Props).AutoDiskfulOptions()...)
	minutes, err := strconv.Atoi(v)
	if err != nil || minutes <= 0 {
		return "", "", ""
	}
	at := st.InUseSince.Add(time.Duration(minutes) * time.Minute)
	return "it gets a disk if it remains in use until " + formatTime(at),
		"property " + keyAutoDiskful + " is " + v + " minutes", "If it remains diskless after that, " +
			"'explain placement' shows why the disk cannot be placed on the node."
}

// explainEviction explains when the node of a replica is evicted and the replica is replaced elsewhere.
func explainEviction(w *model.World, _ *model.Definition, r *model.Resource) (missing, reason, fix string) {
	n, ok := w.Nodes.Get(r.Node)
	if !ok {
		return "", "", ""
	}
	if n.Evicted {
		return "the node was evicted", "it was offline for too long; missing replicas are created on other nodes",
			"Use 'node restore " + n.Name + "' when it is back online, or 'node lost " + n.Name +
				"' if it will not return."
	}
	at, scheduled := replica.EvictionTime(w, n)
	if !scheduled || r.Deleting != nil {
		return "", "", ""
	}
	return "the node will be evicted if it remains offline until " + formatTime(at),
		"automatic eviction is enabled; it is skipped while other nodes still have a DRBD connection to the node or " +
			"too many nodes are offline",
		"Start the satellite on the node. To disable eviction, " +
			"set the node's property DrbdOptions/AutoEvictAllowEviction to false."
}

// explainWarnings returns the DRBD layer's warnings about a replica that is otherwise working.
func explainWarnings(w *model.World, d *model.Definition, r *model.Resource) (missing, reason, fix string) {
	st, ok := w.ResourceStatus.Get(d.Name, r.Node)
	if !ok || st.DRBD == nil {
		return "", "", ""
	}
	if lone := replica.AwaitedDisk(w, d.Name); lone != nil {
		return "a connection to node '" + lone.Node + "'", replica.LoneDiskCause(lone), replica.AdviceToResume(w, lone)
	}
	if st.DRBD.AwaitsPeer {
		return "a connection to another diskful node", "the node has started alone, and its peer may have newer data",
			"Start the peer. To use this data, run 'resource-definition drbd-options --quorum off " + d.Name +
				"'. Then repeat it with --unset-quorum instead, or the next start is not protected."
	}
	var out []string
	for _, warning := range st.DRBD.Warnings {
		if !strings.Contains(warning, replica.KeySkipDisk) {
			out = append(out, strings.TrimSuffix(warning, "."))
		}
	}
	if len(out) == 0 {
		return "", "", ""
	}
	return "some settings are not in effect", strings.Join(out, "; "), ""
}

// explainVerifyAlg explains which algorithm is used for online verification.
func explainVerifyAlg(w *model.World, d *model.Definition) []v1.Explanation {
	e := v1.Explanation{Object: "verify algorithm of " + describe.DefinitionName(d.Name), Observed: "none"}
	disabled, _ := w.Prop(d, keyVerifyOff)
	user, byUser := w.Prop(d, keyVerify)
	switch {
	case byUser:
		e.Observed, e.Reason = user, "a user has set property "+keyVerify
	case prop.IsTrue(disabled):
		e.Reason = "property " + keyVerifyOff + " disables the automatic choice"
	case d.Props[keyAutoVerify] != "":
		e.Observed, e.Reason = d.Props[keyAutoVerify],
			"the first allowed algorithm that the kernels of all nodes support"
	default:
		e.Reason = "no allowed algorithm is known to be supported by the kernels of all nodes"
		e.Correction = "Set " + keyVerify +
			", or allow more algorithms with DrbdOptions/auto-verify-algo-allowed-user-list."
		if unknown := nodesWithUnknownCrypto(w, d); len(unknown) > 0 {
			e.Reason, e.Correction = "it is unknown which algorithms "+describe.NodeNames(unknown)+" can use", ""
		}
	}
	return []v1.Explanation{e}
}

// nodesWithUnknownCrypto returns the nodes that have not reported which algorithms their kernels support.
func nodesWithUnknownCrypto(w *model.World, d *model.Definition) []string {
	var out []string
	for r := range w.Resources.Under(d.Name) {
		if st, ok := w.NodeStatus.Get(r.Node); !ok || st.Host == nil || st.Host.HashAlgorithms == nil {
			out = append(out, r.Node)
		}
	}
	return out
}

// explainBalancing explains why the replica count differs from the place count, and when balancing will
// correct it.
func explainBalancing(w *model.World, d *model.Definition) []v1.Explanation {
	want, have := replica.DesiredCount(w, d), replica.EventualDiskfulCount(w, d.Name)
	differs := want != 0 && have != want
	if !differs || d.Deleting != nil || !replica.IsReplicated(d) {
		return nil
	}
	e := v1.Explanation{
		Object:   "balancing of " + describe.DefinitionName(d.Name),
		Desired:  diskfulReplicas(want),
		Observed: diskfulReplicas(have),
	}
	if u := d.UnmetNeed; u != nil {
		e.Missing, e.Reason, e.Correction = "the "+u.Reason+" is blocked", u.Cause, u.Correction
		return []v1.Explanation{e}
	}
	if delay, isNeeded := redundancy.RebuildDelay(w, d); isNeeded {
		e.Missing = "a replacement for the failed disk"
		e.Reason = "it is built on another node " + delay.String() + " after the failure, if a node has room"
		e.Correction = "Property " + prop.KeyRebuildAfter + " sets that time. After you have replaced the disk, run " +
			"'storage-pool rebuild'."
		return []v1.Explanation{e}
	}
	if !redundancy.IsBalancingActive(w, d) {
		e.Reason, e.Correction = "property BalanceResourcesEnabled is false",
			"Set it to true, or place and delete replicas manually."
		return []v1.Explanation{e}
	}
	reason, notBefore := redundancy.BalanceBlockers(w, d.Name)
	e.Missing = "balancing runs every " + redundancy.BalanceInterval(w).
		String() + " and acts once the resource is stable"
	if !notBefore.IsZero() {
		reason = append(reason, "replicas are not changed until "+formatTime(notBefore)+
			", according to property BalanceResourcesGracePeriod")
	}
	e.Reason = strings.Join(reason, "; ")
	return []v1.Explanation{e}
}

// explainBlockSizes explains the block sizes of the volumes that do not use DRBD's default.
func explainBlockSizes(d *model.Definition) []v1.Explanation {
	var out []v1.Explanation
	for _, vd := range d.Volumes {
		size := vd.Props[keyBlockSize]
		if size == "" {
			continue
		}
		e := v1.Explanation{
			Object:   "block size of " + describe.VolumeDefinitionName(d.Name, vd.Number),
			Observed: size + " bytes",
			Reason:   "no backing storage may have larger blocks",
		}
		if prop.IsTrue(vd.Props[keyFreezeBlock]) {
			e.Reason += "; it is frozen because the volume has been used"
		}
		out = append(out, e)
	}
	return out
}
