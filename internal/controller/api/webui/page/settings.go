package page

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Settings is what concerns the cluster as a whole.
type Settings struct {
	Version    v1.ControllerVersion
	Properties []Setting
	// Encryption is unset, locked or open.
	Encryption string
	// Scheme is the colours that were chosen: light, dark, or empty for the system's.
	Scheme string
	// LogLevel is the controller's, Tokens are those that let clients in; both are empty for
	// whoever may not read them.
	LogLevel     string
	Tokens       []Token
	MaySeeTokens bool
	// LoggedIn tells that the browser keeps credentials which a page can have it forget.
	LoggedIn bool
	// GUI tells that LINBIT's GUI is installed, too.
	GUI bool
}

// Token is a token that clients show to be known.
type Token struct {
	ID                      int64
	Description, Role, Ends string
	Active                  bool
}

// Access adds what the API tells about tokens and the log.
func (s *Settings) Access(tokens []v1.AuthToken, may bool, c v1.ControllerConfig) {
	s.MaySeeTokens = may
	if c.Log != nil {
		s.LogLevel = string(c.Log.Level)
	}
	for _, t := range tokens {
		if t.IsUserToken && t.DeletedAt == "" {
			s.Tokens = append(s.Tokens, Token{ID: t.ID, Description: t.Description, Role: t.Role, Ends: t.ExpiresAt, Active: t.IsActive})
		}
	}
}

// ShowSettings lists the controller's properties.
func ShowSettings(f Facts, version v1.ControllerVersion, scheme string) Settings {
	out := Settings{Version: version, Scheme: scheme, Encryption: "unset"}
	if f.World.Crypt() != nil {
		out.Encryption = "locked"
		if _, open := f.World.MasterKey(); open {
			out.Encryption = "open"
		}
	}
	out.Properties = visibleSettings(prop.Controller, f.World.Props())
	return out
}

// visibleSettings lists properties without those that Holdfast keeps for itself and without secrets.
func visibleSettings(class prop.Class, props map[string]string) []Setting {
	var out []Setting
	for _, k := range slices.Sorted(maps.Keys(props)) {
		if !strings.HasPrefix(k, "Internal/") && !prop.IsSecret(k) {
			out = append(out, setting(class, k, props[k], ""))
		}
	}
	return out
}
