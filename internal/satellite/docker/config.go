package docker

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
)

// Settings are what the configuration file and the environment say.
type Settings struct {
	Controllers []string
	// Node is this host's name in the cluster; empty takes the host's own.
	Node                             string
	User, Password, Token            string
	CertificateFile, KeyFile, CAFile string
	// Volumes are the defaults for new volumes.
	Volumes map[string]string
}

// ParseSettings reads a file like LINSTOR's docker-volume.conf: key = value below [global]. The
// environment's LS_CONTROLLERS, LS_USERNAME, LS_PASSWORD and LS_BEARER_TOKEN come first.
func ParseSettings(text string, getenv func(string) string) (Settings, error) {
	set := map[string]string{}
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' || line[0] == ';' || line[0] == '[' {
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return Settings{}, fmt.Errorf("line %d: write it as key = value", i+1)
		}
		set[strings.ToLower(strings.TrimSpace(key))] = strings.Trim(strings.TrimSpace(value), `"`)
	}
	taken := func(key, variable string) string {
		value := set[key]
		delete(set, key)
		if variable == "" {
			return value
		}
		return cmp.Or(getenv(variable), value)
	}
	out := Settings{Controllers: words(taken("controllers", "LS_CONTROLLERS")), Node: taken("node", ""),
		User: taken("username", "LS_USERNAME"), Password: taken("password", "LS_PASSWORD"), Token: taken("token", "LS_BEARER_TOKEN"),
		CertificateFile: taken("certfile", "LS_USER_CERTIFICATE"), KeyFile: taken("keyfile", "LS_USER_KEY"), CAFile: taken("cafile", "LS_ROOT_CA"),
		Volumes: maps.Clone(set)}
	if _, err := ParseOptions(out.Volumes, nil); err != nil {
		return out, err
	}
	return out, nil
}
