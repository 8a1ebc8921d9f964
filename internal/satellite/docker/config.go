package docker

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
)

// Settings holds the values from the configuration file and the environment.
type Settings struct {
	Controllers []string
	// Node is this host's node name in the cluster. If it is empty, the host name is used.
	Node                             string
	User, Password, Token            string
	CertificateFile, KeyFile, CAFile string
	// Groups lists the resource groups of the Docker volumes; see Config.
	Groups []string
	// VolumeDefaults holds the default options for new volumes.
	VolumeDefaults map[string]string
}

// ParseSettings parses a file in the format of LINSTOR's docker-volume.conf, with key = value lines under
// [global]. Environment variables such as LS_CONTROLLERS, LS_USERNAME, LS_PASSWORD and LS_BEARER_TOKEN take
// precedence.
func ParseSettings(text string, getenv func(string) string) (Settings, error) {
	set := map[string]string{}
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		if line == "" || strings.ContainsAny(line[:1], "#;[") {
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if !ok {
			return Settings{}, fmt.Errorf("line %d: expected key = value", i+1)
		}
		set[strings.ToLower(strings.TrimSpace(key))] = strings.Trim(strings.TrimSpace(value), `"`)
	}
	take := func(key, variable string) string {
		value := set[key]
		delete(set, key)
		if variable == "" {
			return value
		}
		return cmp.Or(getenv(variable), value)
	}
	out := Settings{
		Controllers:     splitList(take("controllers", "LS_CONTROLLERS")),
		Node:            take("node", ""),
		Groups:          splitList(take("resourcegroups", "")),
		User:            take("username", "LS_USERNAME"),
		Password:        take("password", "LS_PASSWORD"),
		Token:           take("token", "LS_BEARER_TOKEN"),
		CertificateFile: take("certfile", "LS_USER_CERTIFICATE"),
		KeyFile:         take("keyfile", "LS_USER_KEY"),
		CAFile:          take("cafile", "LS_ROOT_CA"),
		VolumeDefaults:  maps.Clone(set),
	}
	if _, err := ParseOptions(out.VolumeDefaults, nil); err != nil {
		return out, err
	}
	return out, nil
}
