package rules

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Property keys that control the choice of the DRBD verify algorithm.
const (
	keyVerifyAlg     = "DrbdOptions/auto-verify-alg"
	keyVerifyOff     = "DrbdOptions/auto-verify-algo-disable"
	keyVerifyAllowed = "DrbdOptions/auto-verify-algo-allowed-list"
	keyVerifyUser    = "DrbdOptions/auto-verify-algo-allowed-user-list"
)

// chooseVerifyAlg maintains the hash algorithm for online verification of a definition: the first allowed
// algorithm that the kernels of all its nodes support.
func chooseVerifyAlg(tx *model.Tx, d *model.Definition) {
	alg, known := verifyAlg(tx.World, d)
	if !known || d.Props[keyVerifyAlg] == alg {
		return
	}
	next := *d
	next.Props = replica.WithProp(d.Props, keyVerifyAlg, alg)
	tx.PutDefinition(&next)
}

// verifyAlg returns the algorithm, or "" if there is none. It returns false while any node has not reported
// its supported algorithms.
func verifyAlg(w *model.World, d *model.Definition) (string, bool) {
	if v, ok := w.Prop(d, keyVerifyOff); ok && prop.IsTrue(v) {
		return "", true
	}
	var kernels [][]string
	for _, r := range replica.Replicas(w, d.Name) {
		if n, ok := w.Nodes.Get(r.Node); r.Deleting != nil || !ok || n.Evicted {
			continue
		}
		st, ok := w.NodeStatus.Get(r.Node)
		if !ok || st.Host == nil || st.Host.HashAlgorithms == nil {
			return "", false
		}
		kernels = append(kernels, st.Host.HashAlgorithms)
	}
	if len(kernels) == 0 {
		return "", false
	}
	for alg := range strings.SplitSeq(w.Props()[keyVerifyAllowed]+";"+w.Props()[keyVerifyUser], ";") {
		alg = strings.TrimSpace(alg)
		supportedByAll := alg != "" && !slices.ContainsFunc(kernels, func(k []string) bool {
			return !slices.Contains(k, alg)
		})
		if supportedByAll {
			return alg, true
		}
	}
	return "", true
}
