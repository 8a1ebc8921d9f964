package adopt

import (
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/nodetoken"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const tokenTable = "AUTH_TOKENS"

// tokenRow is an API token. Its times are in milliseconds since the Unix epoch.
type tokenRow struct {
	ID          int64  `json:"id"`
	Hash        string `json:"token_hash"`
	Description string `json:"description"`
	Active      bool   `json:"is_active"`
	Created     int64  `json:"created_at"`
	Revoked     *int64 `json:"deleted_at"`
	Expires     *int64 `json:"expires_at"`
	Address     string `json:"ip_filter"`
	IsUser      bool   `json:"is_user_token"`
}

// convertTokens converts all tokens to administrator tokens, because LINSTOR tokens are unrestricted.
func (c *conversion) convertTokens() {
	for _, r := range c.Tokens {
		if r.Hash == "" {
			continue // it cannot be used in LINSTOR, but would be an entry of the address allow-list
		}
		c.tx.PutToken(&model.Token{
			NodeUUID:    c.nodeOfToken(r),
			ID:          r.ID,
			Hash:        r.Hash,
			Description: r.Description,
			Inactive:    !r.Active,
			Address:     r.Address,
			Created:     *timeFromMillis(&r.Created),
			Revoked:     timeFromMillis(r.Revoked),
			Expires:     timeFromMillis(r.Expires),
			Role:        authz.Administrator.String(),
		})
	}
}

// nodeOfToken returns the UUID of the node for which LINSTOR created a token, or "".
func (c *conversion) nodeOfToken(r tokenRow) string {
	n, exists := c.tx.Nodes.Get(strings.TrimPrefix(r.Description, nodetoken.DescriptionPrefix))
	if r.IsUser || !exists {
		return ""
	}
	return n.UUID
}

func timeFromMillis(ms *int64) *time.Time {
	if ms == nil {
		return nil
	}
	return new(time.UnixMilli(*ms).UTC())
}

func millisFromTime(t *time.Time) any {
	if t == nil {
		return nil
	}
	return t.UnixMilli()
}

// exportTokens exports only administrator tokens. LINSTOR has no roles, so a reader token would gain full access.
func (e *exporter) exportTokens() {
	_, supported := e.original.table(tokenTable)
	enabled := prop.IsTrue(e.w.Props()[model.KeyTokenAuthentication])
	switch {
	case !supported && (enabled || e.env.RequiresTokens):
		e.addFinding("the API", "it will no longer require a token, because this version of LINSTOR has none",
			"Restrict access with a firewall or with client certificates.")
	case !enabled && e.env.RequiresTokens:
		e.addFinding("the API", "it will no longer require a token, because LINSTOR ignores the setting access.mode",
			"Run 'holdfast controller set-property "+model.KeyTokenAuthentication+" true' first.")
	}
	if !supported {
		return
	}
	e.rows[tokenTable] = []row{}
	for t := range e.w.Tokens.All {
		if t.Role != authz.Administrator.String() || t.Hash == "" {
			// LINSTOR creates its own node tokens.
			if t.NodeUUID == "" && t.Revoked == nil {
				e.addFinding(describe("token", t.Description),
					"it is skipped, because LINSTOR has neither roles nor an address allow-list", "")
			}
			continue
		}
		r := row{
			"id":          t.ID,
			"token_hash":  t.Hash,
			"description": t.Description,
			"is_active":   !t.Inactive && t.Revoked == nil,
			"ip_filter":   nullIfZero(t.Address),
			"created_at":  t.Created.UnixMilli(),
			"deleted_at":  millisFromTime(t.Revoked),
			"expires_at":  millisFromTime(t.Expires),
		}
		if e.originalRow(tokenTable, []string{"id"}, r) == nil {
			r["is_user_token"] = true
		}
		e.put(tokenTable, []string{"id"}, r)
	}
}
