// Package nodetoken decides which nodes have an API token. The drivers of virtualization platforms read it from a
// file that the satellite writes.
//
// The secret is derived from the key of the cluster's certificate authority, so that any leader can send it again
// although only its hash is stored.
package nodetoken

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// DescriptionPrefix precedes the node's name in the description of a node token, as in LINSTOR.
const DescriptionPrefix = "satellite:"

// Reconcile creates and revokes node tokens, and describes what it did.
//
// A token lets a compromised node delete any volume, so nodes get none unless prop.KeyNodeToken requests it. The
// exception, with followSwitch, is a cluster that uses LINSTOR's switch for token authentication: its clients
// expect a token on every node.
func Reconcile(tx *model.Tx, followSwitch bool) (actions []string) {
	byDefault := followSwitch && prop.IsTrue(tx.Props()[model.KeyTokenAuthentication])
	missing := map[string]*model.Node{}
	for n := range tx.Nodes.All {
		if needsToken(tx.World, n, byDefault) {
			missing[n.UUID] = n
		}
	}
	for _, t := range current(tx.World) {
		n := missing[t.NodeUUID]
		if n == nil || isOfPreviousHost(t, n, tx.Now) {
			revoke(tx, *t)
			actions = append(actions, "revoked token '"+t.Description+"'")
			continue
		}
		delete(missing, n.UUID)
	}
	for n := range tx.Nodes.All {
		if missing[n.UUID] == nil {
			continue
		}
		t := &model.Token{Description: DescriptionPrefix + n.Name, NodeUUID: n.UUID, Role: "platform", Created: tx.Now}
		if n.HostReplacedAt != nil && n.HostReplacedAt.After(t.Created) {
			t.Created = *n.HostReplacedAt // the clock was set back; the token must not look outdated
		}
		tx.AddToken(t)
		t.Hash = model.HashToken(secret(tx.World, t)) // it depends on the ID
		tx.PutToken(t)
		actions = append(actions, "created token '"+t.Description+"'")
	}
	return actions
}

// isOfPreviousHost reports whether a token may have been created before the node's host was replaced.
func isOfPreviousHost(t *model.Token, n *model.Node, now time.Time) bool {
	if n.HostReplacedAt == nil || n.HostReplacedAt.Equal(t.Created) {
		return false
	}
	return n.HostReplacedAt.After(t.Created) || t.Created.After(now)
}

// RevokeAll revokes the tokens of all nodes. Reconcile then replaces them.
func RevokeAll(tx *model.Tx) {
	for _, t := range current(tx.World) {
		revoke(tx, *t)
	}
}

// Revoke revokes the token of a node.
func Revoke(tx *model.Tx, n *model.Node) {
	for _, t := range current(tx.World) {
		if t.NodeUUID == n.UUID {
			revoke(tx, *t)
		}
	}
}

func revoke(tx *model.Tx, t model.Token) {
	t.Revoked = new(tx.Now)
	tx.PutToken(&t)
}

func current(w *model.World) []*model.Token {
	return slices.DeleteFunc(slices.Collect(w.Tokens.All), func(t *model.Token) bool {
		return t.NodeUUID == "" || t.Revoked != nil
	})
}

// needsToken is false without authentication, because a token file makes some clients insist on HTTPS.
func needsToken(w *model.World, n *model.Node, byDefault bool) bool {
	isHost := n.Type.HasSatellite() && !n.Type.IsSpecial() && !n.Evicted
	if !isHost || w.ClusterCA() == nil || w.ControllerStatus().Unauthenticated {
		return false
	}
	if w.IsRevoked(n.Identity) {
		return false
	}
	if value := property(w, n, prop.KeyNodeToken); value != "" {
		return prop.IsTrue(value)
	}
	return byDefault
}

func property(w *model.World, n *model.Node, key string) string {
	return cmp.Or(n.Props[key], w.Props()[key])
}

func secret(w *model.World, t *model.Token) string {
	mac := hmac.New(sha256.New, w.ClusterCA().Key)
	mac.Write(fmt.Appendf(nil, "node token %s %d %d", t.NodeUUID, t.ID, t.Created.UnixNano()))
	return model.EncodeToken(mac.Sum(nil))
}

// Instruction returns the token that a node should have.
func Instruction(w *model.World, node string) (out link.NodeToken) {
	n, exists := w.Nodes.Get(node)
	if !exists || w.ClusterCA() == nil {
		return out
	}
	for t := range w.Tokens.All {
		switch {
		case t.NodeUUID != n.UUID: // the token of another node
		case t.Revoked != nil:
			out.RevokedHashes = append(out.RevokedHashes, t.Hash)
		case model.HashToken(secret(w, t)) == t.Hash:
			out.Secret, out.Group = secret(w, t), property(w, n, prop.KeyNodeTokenGroup)
		default:
			out.Adopted = true
		}
	}
	return out
}
