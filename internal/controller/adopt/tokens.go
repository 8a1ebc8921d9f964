package adopt

import (
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const tokenTable = "AUTH_TOKENS"

// tokenRow has its times in milliseconds since 1970.
type tokenRow struct {
	ID          int64  `json:"id"`
	Hash        string `json:"token_hash"`
	Description string `json:"description"`
	Active      bool   `json:"is_active"`
	Created     int64  `json:"created_at"`
	Revoked     *int64 `json:"deleted_at"`
	Expires     *int64 `json:"expires_at"`
	Address     string `json:"ip_filter"`
}

// tokens become administrators' tokens: in LINSTOR every token may do everything.
func (c *conversion) tokens() {
	for _, r := range c.Tokens {
		c.tx.PutToken(&model.Token{ID: r.ID, Hash: r.Hash, Description: r.Description, Inactive: !r.Active, Address: r.Address,
			Created: *moment(&r.Created), Revoked: moment(r.Revoked), Expires: moment(r.Expires), Role: authz.Administrator.String()})
	}
}

func moment(ms *int64) *time.Time {
	if ms == nil {
		return nil
	}
	return new(time.UnixMilli(*ms).UTC())
}

func milliseconds(t *time.Time) any {
	if t == nil {
		return nil
	}
	return t.UnixMilli()
}

// tokens gives back administrators' tokens alone: LINSTOR has no roles, so that a reader's token
// would gain all rights there.
func (g *giving) tokens() {
	if _, ok := g.was.table(tokenTable); !ok {
		if g.w.Tokens.Len() > 0 {
			g.find("the API", "this version of LINSTOR has no tokens, and lets in whoever its own settings let in", "")
		}
		return
	}
	g.rows[tokenTable] = []row{}
	for t := range g.w.Tokens.All {
		if t.Role != authz.Administrator.String() {
			g.find(quoted("token", t.Description), "LINSTOR has no role '"+t.Role+"', so that the token is left out", "")
			continue
		}
		r := row{"id": t.ID, "token_hash": t.Hash, "description": t.Description, "is_active": !t.Inactive, "ip_filter": some(t.Address),
			"created_at": t.Created.UnixMilli(), "deleted_at": milliseconds(t.Revoked), "expires_at": milliseconds(t.Expires)}
		if g.old(tokenTable, []string{"id"}, r) == nil {
			r["is_user_token"] = true
		}
		g.put(tokenTable, []string{"id"}, r)
	}
}
