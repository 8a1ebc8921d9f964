package replica

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// keyVerify is the property with which a user sets the online verification algorithm.
const keyVerify = "DrbdOptions/Net/verify-alg"

// CheckVerify rejects a verify algorithm that a node with a replica is known not to support, because DRBD on
// that node could no longer connect. override holds the properties that the user is setting.
func CheckVerify(w *model.World, d *model.Definition, override map[string]string) error {
	alg := override[keyVerify]
	if alg == "" {
		return nil
	}
	for _, r := range Replicas(w, d.Name) {
		st, ok := w.NodeStatus.Get(r.Node)
		known := ok && st.Host != nil && st.Host.HashAlgorithms != nil
		if !known || r.Deleting != nil || slices.Contains(st.Host.HashAlgorithms, alg) {
			continue
		}
		return apierror.New(v1.FailInvalidProp, "Cannot use '%s' as the verify algorithm of resource definition '%s'.",
			alg, d.Name).
			Because("property '%s': the kernel of node '%s' does not support it", keyVerify, r.Node).
			Fix("Use an algorithm that all nodes of the resource support, such as %s.",
				strings.Join(commonAlgorithms(w, d), ", ")).Ref("RscDfn", d.Name).Ref("Node", r.Node)
	}
	return nil
}

// commonAlgorithms returns a few algorithms that all nodes of a definition support.
func commonAlgorithms(w *model.World, d *model.Definition) []string {
	const limit = 5
	var all []string
	for i, r := range Replicas(w, d.Name) {
		st, ok := w.NodeStatus.Get(r.Node)
		switch {
		case !ok || st.Host == nil || st.Host.HashAlgorithms == nil: // unknown, so it excludes nothing
		case i == 0 || all == nil:
			all = slices.Clone(st.Host.HashAlgorithms)
		default:
			all = slices.DeleteFunc(all, func(a string) bool { return !slices.Contains(st.Host.HashAlgorithms, a) })
		}
	}
	return all[:min(len(all), limit)]
}
