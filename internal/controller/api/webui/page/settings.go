package page

import (
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Settings is the page of cluster-wide settings.
type Settings struct {
	Version    v1.ControllerVersion
	Properties []Setting
	// Encryption is the state of the master passphrase: "unset", "locked" or "open" (entered).
	Encryption string
	// Scheme is the selected color scheme: light, dark, or empty to follow the system setting.
	Scheme string
	// LogLevel is the controller's log level, and Tokens are the API tokens. Both are empty if the user may
	// not read them.
	LogLevel   string
	Tokens     []Token
	ShowTokens bool
	// LoggedIn means that the browser has a credentials cookie, so the user can log out.
	LoggedIn bool
	// GUI means that LINBIT's GUI is installed.
	GUI bool
}

// Token is an API token.
type Token struct {
	ID                         int64
	Description, Role, Expires string
	Active                     bool
	// Groups are the resource groups to which the role is restricted.
	Groups string
	// Address is the only address from which the token is accepted, or empty. AddressOnly means that requests
	// from there need no secret.
	Address     string
	AddressOnly bool
}

// AddAPIData adds the tokens and the log level that the API returned.
func (s *Settings) AddAPIData(tokens []v1.AuthToken, showTokens bool, c v1.ControllerConfig) {
	s.ShowTokens = showTokens
	if c.Log != nil {
		s.LogLevel = string(c.Log.Level)
	}
	for _, t := range tokens {
		if (t.IsUserToken || t.AddressOnly) && t.DeletedAt == "" {
			if at, err := time.Parse(time.RFC3339, t.ExpiresAt); err == nil {
				t.ExpiresAt = at.UTC().Format(time.DateTime + " UTC")
			}
			s.Tokens = append(s.Tokens, Token{
				ID:          t.ID,
				Description: t.Description,
				Role:        t.Role,
				Groups:      JoinWithAnd(t.ResourceGroups),
				Expires:     t.ExpiresAt,
				Active:      t.IsActive,
				Address:     t.IpFilter,
				AddressOnly: t.AddressOnly,
			})
		}
	}
}

// BuildSettings builds the settings page.
func BuildSettings(f Facts, version v1.ControllerVersion, scheme string) Settings {
	out := Settings{Version: version, Scheme: scheme, Encryption: "unset"}
	if f.World.WrappedKey() != nil {
		out.Encryption = "locked"
		if _, unlocked := f.World.MasterKey(); unlocked {
			out.Encryption = "open"
		}
	}
	out.Properties = visibleSettings(prop.Controller, f.World.Props())
	return out
}

// visibleSettings returns the properties, except for internal properties and secrets.
func visibleSettings(class prop.Class, props map[string]string) []Setting {
	var out []Setting
	for _, k := range slices.Sorted(maps.Keys(props)) {
		if !strings.HasPrefix(k, "Internal/") && !prop.IsSecret(k) {
			out = append(out, newSetting(class, k, props[k], ""))
		}
	}
	return out
}
