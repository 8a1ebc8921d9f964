package config

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
)

// DefaultDir is the configuration directory unless -c overrides it.
const DefaultDir = "/etc/linstor"

// dirVariable is the environment variable that replaces DefaultDir.
const dirVariable = "LS_CONFIG_DIRECTORY"

// Input supplies the sources from which settings are loaded.
type Input struct {
	// Args holds the command-line arguments, without the name of the binary.
	Args []string
	// Getenv returns the value of an environment variable.
	Getenv func(string) string
	// ReadFile and Stat access the file system.
	ReadFile func(string) ([]byte, error)
	Stat     func(string) (fs.FileInfo, error)
}

// Warning describes a setting that is valid but may not have the intended effect.
type Warning struct {
	Source, Key, Reason string
}

// settings is the part that the controller's and the satellite's settings have in common.
type settings struct {
	in      Input
	fields  []*field
	options []option
	dir     string
	help    bool
	version bool
}

// option is a LINSTOR-compatible command-line option or environment variable. Its value may set several keys.
type option struct {
	env, long, short string
	// arg is the name of the argument in the help text. A boolean option has no argument and sets "true".
	arg, help string
	hidden    bool
	keys      func(value string) (map[string]string, error)
}

// toKey returns a function that maps an option's value to a single key.
func toKey(key string) func(string) (map[string]string, error) {
	return func(v string) (map[string]string, error) { return map[string]string{key: v}, nil }
}

const sourceSet = "command line --set"

// override is a value from the command line. It is applied after the sources with lower precedence.
type override struct{ key, value, source string }

// load reads all sources and returns the arguments that are not options.
func (s *settings) load(file string) (rest []string, err error) {
	s.dir = cmp.Or(s.in.Getenv(dirVariable), DefaultDir)
	overrides, rest, err := s.parseArgs()
	if err != nil || s.help || s.version {
		return rest, err
	}
	problems := s.applyEnv()
	if s.dir != DefaultDir {
		if info, err := s.in.Stat(s.dir); err != nil || !info.IsDir() {
			source := "command line --config-directory"
			if s.dir == s.in.Getenv(dirVariable) {
				source = "environment " + dirVariable
			}
			return rest, append(problems, Problem{
				Source:  source,
				Message: fmt.Sprintf("%s is not a directory", s.dir),
				Fix:     "specify the directory that contains " + file,
			})
		}
	}
	if err := s.readFile(filepath.Join(s.dir, file)); err != nil {
		problems = problems.add(err)
	}
	for _, p := range overrides {
		if err := s.find(p.key).override(p); err != nil {
			return rest, &UsageError{Message: err.Error()}
		}
	}
	return rest, problems.orNil()
}

// override assigns a value from the command line. A repeated option extends its list.
func (f *field) override(o override) error {
	list, isList := f.ptr.(*[]string)
	if !isList || f.source != o.source || o.source == sourceSet {
		return f.set(o.value, o.source)
	}
	earlier := *list
	err := f.set(o.value, o.source)
	*list = slices.Concat(earlier, *list)
	return err
}

func (s *settings) find(key string) *field {
	i := slices.IndexFunc(s.fields, func(f *field) bool { return f.key == key || (f.alias == key && key != "") })
	if i < 0 {
		return nil
	}
	return s.fields[i]
}

func (s *settings) unknownKey(key, source string) Problem {
	p := Problem{
		Source:  source,
		Key:     key,
		Message: "is not a known setting",
		Fix:     "find the right name with 'config show', or remove it",
	}
	keys := make([]string, len(s.fields))
	for i, f := range s.fields {
		keys[i] = f.key
	}
	if n := nearestKey(key, keys); n != "" {
		p.Fix = "did you mean " + n + "?"
	}
	return p
}

// EnvName returns the environment variable that sets a key, such as HOLDFAST_HTTP_PORT for http.port. These
// variables exist in addition to LINSTOR's.
func EnvName(key string) string {
	return "HOLDFAST_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
}

func (s *settings) applyEnv() (problems Problems) {
	for _, o := range s.options {
		if o.env == "" || s.in.Getenv(o.env) == "" {
			continue
		}
		source := "environment " + o.env
		pairs, err := o.keys(s.in.Getenv(o.env))
		if err != nil {
			problems = append(problems, Problem{Source: source, Message: err.Error()})
		}
		for _, key := range slices.Sorted(maps.Keys(pairs)) {
			problems = problems.add(s.find(key).set(pairs[key], source))
		}
	}
	for _, f := range s.fields {
		if v := s.in.Getenv(EnvName(f.key)); v != "" {
			problems = problems.add(f.set(v, "environment "+EnvName(f.key)))
		}
	}
	return problems
}

// parseArgs parses the command line. It returns the values instead of applying them, because they must
// override the file and the environment.
func (s *settings) parseArgs() (overrides []override, rest []string, err error) {
	fset := flag.NewFlagSet("", flag.ContinueOnError)
	fset.SetOutput(io.Discard)
	for _, n := range []string{"c", "config-directory"} {
		fset.StringVar(&s.dir, n, s.dir, "")
	}
	for _, n := range []string{"h", "help"} {
		fset.BoolVar(&s.help, n, false, "")
	}
	for _, n := range []string{"v", "version"} {
		fset.BoolVar(&s.version, n, false, "")
	}
	// Package flag would add the value to an error, and that may be a secret.
	var refusal error
	fset.Func("set", "", func(v string) error {
		var o override
		o, refusal = s.parseSet(v)
		overrides = append(overrides, o)
		return refusal
	})
	for _, o := range s.options {
		apply := func(v string) error {
			pairs, err := o.keys(v)
			for _, key := range slices.Sorted(maps.Keys(pairs)) {
				overrides = append(overrides, override{key, pairs[key], "command line --" + o.long})
			}
			return err
		}
		for _, n := range []string{o.long, o.short} {
			switch {
			case n == "": // the option does not have this form
			case o.arg == "":
				fset.BoolFunc(n, "", apply)
			default:
				fset.Func(n, "", apply)
			}
		}
	}
	err = fset.Parse(withoutDatabaseType(s.in.Args))
	if refusal != nil {
		return nil, nil, &UsageError{Message: "invalid option --set: " + refusal.Error()}
	}
	if err != nil {
		return nil, nil, &UsageError{
			Message: strings.Replace(err.Error(), "flag provided but not defined: -", "unknown option -", 1),
		}
	}
	return overrides, fset.Args(), nil
}

func (s *settings) parseSet(arg string) (override, error) {
	key, value, ok := strings.Cut(arg, "=")
	f := s.find(key)
	switch {
	case !ok:
		return override{}, errors.New("use --set key=value")
	case f == nil:
		return override{}, s.unknownKey(key, "")
	case f.secret:
		return override{}, fmt.Errorf("%s is a secret, which other users could see on the command line; "+
			"set it in the configuration file", key)
	}
	return override{f.key, value, sourceSet}, nil
}

// withoutDatabaseType handles the argument of LINSTOR's --memory-database, such as "h2;9092". Holdfast has only one
// in-memory database. The word is replaced instead of removed, because callers locate the command by position.
func withoutDatabaseType(args []string) []string {
	const name = "--memory-database"
	out := slices.Clone(args)
	for i, a := range args {
		value, attached := strings.CutPrefix(a, name+"=")
		follows := i > 0 && args[i-1] == name
		if kind, _, _ := strings.Cut(value, ";"); slices.Contains([]string{"h2", "derby"}, kind) {
			if attached || follows {
				out[i] = name
			}
		}
	}
	return out
}

// check validates all values. It runs after every source has been read.
func (s *settings) check() (problems Problems) {
	for _, f := range s.fields {
		if f.check == nil || f.ignoreReason != "" {
			continue
		}
		if message, fix := f.check(); message != "" {
			problems = append(problems, Problem{Source: f.source, Key: f.key, Message: message, Fix: fix})
		}
	}
	return problems
}

// problem returns a Problem that refers to the place where the key was set.
func (s *settings) problem(key, message, fix string) Problem {
	return Problem{Source: s.find(key).source, Key: key, Message: message, Fix: fix}
}

// isSet reports whether the key was set explicitly.
func (s *settings) isSet(key string) bool { return s.find(key).source != sourceDefault }

// ignoredWarnings returns a warning for each setting that was set but has no effect.
func (s *settings) ignoredWarnings() (ws []Warning) {
	for _, f := range s.fields {
		if f.ignoreReason != "" && f.source != sourceDefault {
			ws = append(ws, Warning{
				Source: f.source,
				Key:    f.key,
				Reason: "has no effect in this version: " + f.ignoreReason,
			})
		}
	}
	return ws
}

// Dir returns the configuration directory.
func (s *settings) Dir() string { return s.dir }

// ResolvePath resolves a file name from a setting. Relative names are relative to the configuration
// directory.
func (s *settings) ResolvePath(file string) string {
	if file == "" || filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(s.dir, file)
}

// WantsHelp reports whether -h was specified.
func (s *settings) WantsHelp() bool { return s.help }

// WantsVersion reports whether -v was specified.
func (s *settings) WantsVersion() bool { return s.version }
