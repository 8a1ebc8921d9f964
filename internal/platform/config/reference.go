package config

import "time"

// Key describes a setting, for generating reference documentation.
type Key struct {
	Name, Type string
	// Value is the current value, in the format of an environment variable.
	Value string
	// Help is a description in Markdown. It is empty if IgnoreReason says why the setting has no effect.
	Help, IgnoreReason string
	// Env lists the environment variables that set the key.
	Env []string
}

// Keys describes all settings. It does not mask secrets, so it is meant for the default settings.
func (s *settings) Keys() []Key {
	out := make([]Key, len(s.fields))
	for i, f := range s.fields {
		out[i] = Key{Name: f.key, Type: f.typeName(), Value: f.text(), Help: f.help, IgnoreReason: f.ignoreReason,
			Env: append([]string{EnvName(f.key)}, s.linstorVariables(f.key)...)}
	}
	return out
}

// linstorVariables returns those of LINSTOR's environment variables that can set a key.
func (s *settings) linstorVariables(key string) (names []string) {
	for _, o := range s.options {
		// An address with a port is valid for every option, and sets all of its keys.
		keys, err := o.keys("127.0.0.1:1")
		if err == nil && o.env != "" && keys[key] != "" {
			names = append(names, o.env)
		}
	}
	return names
}

func (f *field) typeName() string {
	switch f.ptr.(type) {
	case *bool:
		return "boolean"
	case *int:
		return "integer"
	case *[]string:
		return "list"
	case *time.Duration:
		return "duration"
	}
	return "string"
}
