package tokenfile

import (
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestInstall(t *testing.T) {
	const foreign, old = `{"token": "linstor"}`, `{"token":"old","node":true}`
	const written = `{"token":"new","node":true}` + "\n"
	token := link.NodeToken{Secret: "new", Group: strconv.Itoa(os.Getegid())}
	replacing := token
	replacing.RevokedHashes = []string{model.HashToken("linstor")}
	for name, c := range map[string]struct {
		before, after string
		token         link.NodeToken
		fails         bool
	}{
		"new":                  {"", written, token, false},
		"rotated":              {old, written, token, false},
		"disabled":             {old, "", link.NodeToken{}, false},
		"foreign":              {foreign, foreign, token, false},
		"foreign and disabled": {foreign, foreign, link.NodeToken{}, false},
		"damaged":              {"{", "{", token, true},
		"adopted":              {foreign, foreign, link.NodeToken{Adopted: true}, false},
		"adopted but missing":  {"", "", link.NodeToken{Adopted: true}, true},
		"adopted and revoked":  {foreign, written, replacing, false},
	} {
		path := filepath.Join(t.TempDir(), "auth.json")
		if c.before != "" {
			if err := os.WriteFile(path, []byte(c.before), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		err := Install(path, c.token)
		if got, _ := os.ReadFile(path); string(got) != c.after || (err != nil) != c.fails {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
		if info, err := os.Stat(path); err == nil && (info.Mode() == 0o640) != (c.after == written) {
			t.Errorf("%s: mode %v", name, info.Mode())
		}
	}
}
