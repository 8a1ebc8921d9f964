package client

import (
	"encoding/json"
	"strings"
)

// TokenFile is the file from which LINSTOR's clients read a token. The satellite writes the node's token there.
const TokenFile = "/var/lib/linstor.d/auth.json"

// RootTokenFile holds the administrator token of the user root on a controller's host.
const RootTokenFile = "/var/lib/holdfast-controller/auth.json"

// TokenFileEnv is the environment variable that overrides TokenFile.
const TokenFileEnv = "LS_BEARER_TOKEN_FILE"

// ParseToken returns the token in the content of a token file, which is either a JSON object or the bare
// token.
func ParseToken(data []byte) string {
	var t struct {
		Token string `json:"token"`
	}
	if json.Unmarshal(data, &t) == nil {
		return t.Token
	}
	return strings.TrimSpace(string(data))
}
