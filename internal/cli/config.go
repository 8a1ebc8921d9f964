package cli

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// The locations of the configuration files. userConfig is relative to the home directory, and the others are
// relative to the root directory.
const (
	systemDropIns = "etc/linstor/linstor-client.d"
	systemConfig  = "etc/linstor/linstor-client.conf"
	userConfig    = ".config/linstor/linstor-client.conf"
)

// config is the content of the configuration files: section → key → value.
type config map[string]map[string]string

// readConfig reads the drop-in files in sorted order, and then the user's file or, if that does not exist,
// the system's file. A later file replaces entire sections.
func (a *App) readConfig() (config, error) {
	merged := config{}
	names, err := a.Env.Files.Glob(path.Join(systemDropIns, "*.conf"))
	if err != nil {
		return nil, fmt.Errorf("cannot list %s: %w", systemDropIns, err)
	}
	slices.Sort(names)
	for _, single := range []string{path.Join(strings.TrimPrefix(a.Env.Getenv("HOME"), "/"), userConfig),
		systemConfig} {
		if a.Env.Files.Exists(single) {
			names = append(names, single)
			break
		}
	}
	for _, name := range names {
		text, err := a.Env.Files.Read(name)
		if err != nil {
			return nil, fmt.Errorf("cannot read the configuration: %w", err)
		}
		c, err := parseINI(string(text))
		if err != nil {
			return nil, fmt.Errorf("/%s: %w", name, err)
		}
		maps.Copy(merged, c)
	}
	return merged, nil
}

// parseINI parses sections of "key=value" or "key: value" lines. Lines that start with # or ; are comments,
// and a line that is indented further than the previous key continues its value.
func parseINI(text string) (config, error) {
	c := config{}
	section, lastKey, keyIndent := "", "", 0
	for n, line := range strings.Split(text, "\n") {
		trimmed := strings.TrimSpace(line)
		if trimmed == "" || strings.HasPrefix(trimmed, "#") || strings.HasPrefix(trimmed, ";") {
			continue
		}
		if strings.HasPrefix(trimmed, "[") {
			end := strings.IndexByte(trimmed, ']')
			if end < 0 {
				return nil, fmt.Errorf("line %d: missing ] after the section name", n+1)
			}
			section, lastKey = trimmed[1:end], ""
			c[section] = map[string]string{}
			continue
		}
		if section == "" {
			return nil, fmt.Errorf("line %d: key before the first [section]", n+1)
		}
		indent := strings.Index(line, trimmed)
		if lastKey != "" && indent > keyIndent {
			c[section][lastKey] += "\n" + trimmed
			continue
		}
		i := strings.IndexAny(trimmed, "=:")
		if i < 0 {
			i = len(trimmed)
		}
		lastKey, keyIndent = strings.ToLower(strings.TrimSpace(trimmed[:i])), indent
		c[section][lastKey] = strings.TrimSpace(trimmed[min(i+1, len(trimmed)):])
	}
	c.expand()
	return c, nil
}

var iniReference = regexp.MustCompile(`%%|%\([^)]+\)s`)

// expand applies the [DEFAULT] section and replaces %% and %(key)s, as the Python clients that share the file do.
func (c config) expand() {
	defaults := c["DEFAULT"]
	delete(c, "DEFAULT")
	for _, section := range c {
		raw := map[string]string{}
		maps.Copy(raw, defaults)
		maps.Copy(raw, section)
		for key, value := range raw {
			section[key] = interpolate(value, raw, 10)
		}
	}
}

// interpolate follows references up to the given depth, which ends cycles.
func interpolate(text string, values map[string]string, depth int) string {
	return iniReference.ReplaceAllStringFunc(text, func(ref string) string {
		if ref == "%%" {
			return "%"
		}
		if value, ok := values[strings.ToLower(ref[2:len(ref)-2])]; ok && depth > 0 {
			return interpolate(value, values, depth-1)
		}
		return ref
	})
}

// globalWords returns the options of the [global] section as command-line words.
func (c config) globalWords() []string {
	var words []string
	for _, key := range slices.Sorted(maps.Keys(c["global"])) {
		words = append(words, optionWords(key, c["global"][key])...)
	}
	return words
}

// optionWords converts a key and a possibly empty value into command-line words.
func optionWords(key, value string) []string {
	name := "--" + strings.ToLower(strings.ReplaceAll(key, "_", "-"))
	if value == "" {
		return []string{name}
	}
	return []string{name, value}
}

// envWords returns the options from the LS_CLIENT_* environment variables as command-line words.
func envWords(environ []string) []string {
	var words []string
	for _, e := range slices.Sorted(slices.Values(environ)) {
		key, value, _ := strings.Cut(e, "=")
		if name, ok := strings.CutPrefix(key, "LS_CLIENT_"); ok && name != "" {
			words = append(words, optionWords(name, value)...)
		}
	}
	return words
}

// commandDefaults returns the option defaults from a command's section, such as [node.list]. Each value is a
// JSON string, number, list of strings or boolean.
func (c config) commandDefaults(command string) (map[string][]string, error) {
	out := map[string][]string{}
	for key, raw := range c[command] {
		key = strings.ReplaceAll(key, "_", "-")
		var list []string
		var single string
		var flag bool
		switch {
		case json.Unmarshal([]byte(raw), &list) == nil:
			out[key] = list
		case json.Unmarshal([]byte(raw), &single) == nil:
			out[key] = []string{single}
		case json.Unmarshal([]byte(raw), &flag) == nil:
			if flag {
				out[key] = []string{}
			}
		case json.Unmarshal([]byte(raw), new(float64)) == nil:
			out[key] = []string{raw}
		default:
			return nil, fmt.Errorf("configuration [%s]: %s=%s is not valid JSON", command, key, raw)
		}
	}
	return out, nil
}
