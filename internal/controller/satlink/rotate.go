package satlink

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/nodetoken"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// RotateAuthority replaces the cluster's CA, and the node tokens that are derived from its key. The sessions then
// reconnect, and each satellite moves to the new CA in its next handshake, however much later that is.
func RotateAuthority(tx *model.Tx) error {
	stored := tx.ClusterCA()
	if stored == nil {
		return errNoAuthority
	}
	var tooOld []string
	for _, n := range slices.Collect(tx.Nodes.All) {
		if n.Identity == "" || tx.IsRevoked(n.Identity) {
			tx.PutNode(new(*n)) // its session and its token are renewed too
			continue
		}
		if st, ok := tx.NodeStatus.Get(n.Name); ok && st.Host != nil && !st.Host.CanRotate {
			tooOld = append(tooOld, n.Name)
		}
		next := *n
		next.TrustsOldCA = true
		tx.PutNode(&next)
	}
	if len(tooOld) > 0 {
		return apierror.New(v1.FailInvalidRequest, "Cannot rotate the cluster's certificate authority.").
			Because("the satellites of %s are too old to accept a new one", strings.Join(tooOld, ", ")).
			Fix("Upgrade these satellites, or revoke their keys with 'node revoke'.")
	}
	current, err := readAuthority(stored)
	if err != nil {
		return err
	}
	rotated, err := current.Rotate(tx.Now)
	if err != nil {
		return err
	}
	next := *stored
	next.Rotated = tx.Now
	next.Cluster, next.Endorsements = rotated.ClusterFingerprint(), rotated.Endorsements
	if next.Certificate, next.Key, err = rotated.Encode(); err != nil {
		return err
	}
	tx.SetAuthority(&next)
	nodetoken.RevokeAll(tx)
	return nil
}

func readAuthority(stored *model.Authority) (pki.Authority, error) {
	a, err := pki.ReadAuthority(stored.Certificate, stored.Key)
	a.Endorsements = stored.Endorsements
	return a, err
}
