package client

import (
	"encoding/json"
	"strings"
)

// TokenFile is the file from which clients read the token of the local root user.
const TokenFile = "/var/lib/linstor.d/auth.json"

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
