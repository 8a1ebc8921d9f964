// Package snippet parses the configuration files of drbd-reactor's promoter, so that existing files keep
// working.
//
// The content of a file can never be interpreted as an option or as an unintended path: the names of units,
// agents and parameters are validated, and values are passed to agents only as values.
package snippet

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/pelletier/go-toml/v2"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// File is a parsed configuration file.
type File struct {
	// Services is sorted by resource.
	Services []reactor.Service
	// Exporters lists the sections of the prometheus plugin.
	Exporters []Exporter
	// OtherPlugins lists the names of the other drbd-reactor plugins that have a section.
	OtherPlugins []string
	// Dir is the snippet directory that the main file specifies; empty for the default.
	Dir string
	// Warnings reports the keys that are unknown or have no effect.
	Warnings []string
}

// Exporter configures an endpoint that serves DRBD metrics.
type Exporter struct {
	// Address is HOST:PORT. If it is empty, port 9942 on all addresses is used.
	Address string `toml:"address" json:"address"`
	// Enums adds a time series for every possible role and state.
	Enums bool `toml:"enums" json:"enums"`
	// ID is accepted but ignored, as in drbd-reactor.
	ID string `toml:"id" json:"-"`
}

type document struct {
	Promoter []struct {
		ID        string              `toml:"id"`
		Metadata  any                 `toml:"metadata"`
		Resources map[string]resource `toml:"resources"`
	} `toml:"promoter"`

	Prometheus []Exporter       `toml:"prometheus"`
	UMH        []map[string]any `toml:"umh"`
	AgentX     []map[string]any `toml:"agentx"`
	Debugger   []map[string]any `toml:"debugger"`

	// Keys of /etc/drbd-reactor.toml itself.
	Log      []map[string]any `toml:"log"`
	Snippets string           `toml:"snippets"`
	Poll     any              `toml:"statistics-poll-interval"`
	Monitor  any              `toml:"snippets-monitoring-interval"`
}

type resource struct {
	Start           []string `toml:"start"`
	Stop            []string `toml:"stop"`
	Runner          string   `toml:"runner"`
	DependenciesAs  string   `toml:"dependencies-as"`
	TargetAs        string   `toml:"target-as"`
	OnDemoteFailure string   `toml:"on-drbd-demote-failure"`
	StopOnExit      bool     `toml:"stop-services-on-exit"`
	SecondaryForce  *bool    `toml:"secondary-force"`
	Preferred       []string `toml:"preferred-nodes"`
	PreferredPolicy string   `toml:"preferred-nodes-policy"`
	SleepFactor     *int     `toml:"sleep-before-promote-factor"`
	OnQuorumLoss    string   `toml:"on-quorum-loss"`
	OnDiskDetach    string   `toml:"on-disk-detach"`
	FencingDelay    *int     `toml:"fencing-promote-delay"`
	Adjust          *bool    `toml:"adjust-resource-on-start"`
	// OnStopFailure is accepted but ignored, as in drbd-reactor.
	OnStopFailure string `toml:"on-stop-failure"`
}

// GatewayKey is the metadata key by which LINSTOR Gateway and Holdfast recognize the files of targets.
const GatewayKey = "linstor-gateway-schema-version"

// Parse parses a file. An error names the key, the problem and the correction. If there is an error, none of
// the file's services may be run.
func Parse(path string, data []byte) (File, error) {
	var doc document
	var out File
	err := toml.NewDecoder(strings.NewReader(string(data))).DisallowUnknownFields().Decode(&doc)
	if strict, ok := errors.AsType[*toml.StrictMissingError](err); ok {
		for _, e := range strict.Errors {
			line, _ := e.Position()
			out.Warnings = append(out.Warnings, fmt.Sprintf("%s:%d: %s has no effect: unknown key",
				path, line, strings.Join(e.Key(), ".")))
		}
		doc = document{}
		err = toml.Unmarshal(data, &doc)
	}
	if d, ok := errors.AsType[*toml.DecodeError](err); ok {
		line, col := d.Position()
		return out, fmt.Errorf("%s:%d:%d: %s", path, line, col, strings.TrimPrefix(d.Error(), "toml: "))
	}
	if err != nil {
		return out, fmt.Errorf("%s: %w", path, err)
	}
	out.OtherPlugins, out.Dir, out.Exporters = doc.otherPlugins(), doc.Snippets, doc.Prometheus
	for _, key := range doc.unusedKeys() {
		out.Warnings = append(out.Warnings, fmt.Sprintf("%s: %s has no effect in Holdfast", path, key))
	}
	for _, p := range doc.Promoter {
		metadata, _ := p.Metadata.(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(p.Resources)) {
			r := p.Resources[name]
			for _, w := range r.normalize() {
				out.Warnings = append(out.Warnings, fmt.Sprintf("%s: resource %s: %s", path, name, w))
			}
			s, err := parseService(path, name, r)
			if err != nil {
				return File{Warnings: out.Warnings}, fmt.Errorf("%s: resource %s: %w", path, name, err)
			}
			if _, target := metadata[GatewayKey]; target {
				// A target keeps serving its clients while the satellite restarts.
				s.StopOnExit, s.IsGatewayTarget = false, true
			}
			out.Services = append(out.Services, s)
		}
	}
	return out, nil
}

func (d *document) otherPlugins() (names []string) {
	for name, n := range map[string]int{"umh": len(d.UMH), "agentx": len(d.AgentX), "debugger": len(d.Debugger)} {
		if n > 0 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// unusedKeys returns the top-level keys that only drbd-reactor acts on.
func (d *document) unusedKeys() []string {
	keys := d.otherPlugins()
	for key, isSet := range map[string]bool{
		"log":                          len(d.Log) > 0,
		"statistics-poll-interval":     d.Poll != nil,
		"snippets-monitoring-interval": d.Monitor != nil,
		"a relative path in snippets":  d.Snippets != "" && d.Snippets[0] != '/',
	} {
		if isSet {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

// normalize replaces the values that work with drbd-reactor but that parseService would reject.
func (r *resource) normalize() (warnings []string) {
	if r.OnStopFailure != "" {
		warnings = append(warnings, "on-stop-failure has no effect; use on-drbd-demote-failure")
	}
	limit := func(key string, value *int) {
		if valueOr(value, 0) > maxSeconds {
			*value = maxSeconds
			warnings = append(warnings, fmt.Sprintf("%s is reduced to %d", key, maxSeconds))
		}
	}
	limit("sleep-before-promote-factor", r.SleepFactor)
	limit("fencing-promote-delay", r.FencingDelay)
	if _, err := parseEntries("stop", r.Stop, strings.EqualFold(r.Runner, "shell")); err != nil {
		// With the systemd runner, drbd-reactor never reads this list.
		r.Stop = nil
		warnings = append(warnings, fmt.Sprintf("stop has no effect: %v", err))
	}
	return warnings
}

// Defaults and limits of the settings.
const (
	defaultDelayFactor  = 1
	defaultGraceSeconds = 5
	maxSeconds          = 3600
)

func parseService(path, name string, r resource) (reactor.Service, error) {
	s := reactor.Service{
		Resource:       name,
		Path:           path,
		StopOnExit:     r.StopOnExit,
		StopOnRemoval:  r.StopOnExit,
		ForceSecondary: valueOr(r.SecondaryForce, true),
		PreferredNodes: r.Preferred,
		DelayFactor:    valueOr(r.SleepFactor, defaultDelayFactor),
		AdjustOnStart:  valueOr(r.Adjust, true),
	}
	grace := valueOr(r.FencingDelay, defaultGraceSeconds)
	s.GracePeriod = time.Duration(grace) * time.Second
	if !resourceName.MatchString(name) {
		return s, errors.New("invalid DRBD resource name; use letters, digits, dots, underscores and dashes")
	}
	if s.DelayFactor < 0 || s.DelayFactor > maxSeconds {
		return s, fmt.Errorf("sleep-before-promote-factor is %d; use a number from 0 to %d", s.DelayFactor, maxSeconds)
	}
	if grace < 0 || grace > maxSeconds {
		return s, fmt.Errorf("fencing-promote-delay is %d; use a number of seconds from 0 to %d", grace, maxSeconds)
	}
	s.DemoteFailureAction = reactor.FailureAction(stringOr(r.OnDemoteFailure, string(reactor.FailureNone)))
	if !slices.Contains(reactor.FailureActions(), s.DemoteFailureAction) {
		return s, fmt.Errorf("on-drbd-demote-failure is %q; use one of %v", r.OnDemoteFailure, reactor.FailureActions())
	}
	dependencies := []string{"Requires", "Wants", "Requisite", "BindsTo"}
	var runner int
	// The first allowed value of each setting is its default. set receives the index of the chosen value.
	for _, c := range []struct {
		key, value string
		allowed    []string
		set        func(i int)
	}{
		{"runner", r.Runner, []string{"systemd", "shell"}, func(i int) { runner = i }},
		{"dependencies-as", r.DependenciesAs, dependencies, func(i int) { s.ContinueOnError = i == 1 }},
		{"target-as", r.TargetAs, dependencies, func(i int) { s.TolerateFailure = i == 1 }},
		{"preferred-nodes-policy", r.PreferredPolicy, []string{"always", "start-only"}, func(i int) {
			s.PreferAtStart = i == 1
		}},
		{"on-quorum-loss", r.OnQuorumLoss, []string{"shutdown", "freeze"}, func(i int) {
			s.FreezeOnQuorumLoss = i == 1
		}},
		{"on-disk-detach", r.OnDiskDetach, []string{"ignore", "fail-over"}, func(i int) {
			s.FailOverOnDetach = i == 1
		}},
	} {
		i := slices.IndexFunc(c.allowed, func(a string) bool {
			return strings.EqualFold(a, stringOr(c.value, c.allowed[0]))
		})
		if i < 0 {
			return s, fmt.Errorf("%s is %q; use one of %s", c.key, c.value, strings.Join(c.allowed, ", "))
		}
		c.set(i)
	}
	var err error
	if s.Start, err = parseEntries("start", r.Start, runner == 1); err != nil {
		return s, err
	}
	s.Stop, err = parseEntries("stop", r.Stop, runner == 1)
	return s, err
}

func valueOr[T any](value *T, fallback T) T {
	if value == nil {
		return fallback
	}
	return *value
}

func stringOr(value, fallback string) string {
	if value == "" {
		return fallback
	}
	return value
}

var (
	resourceName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)
	unitName     = regexp.MustCompile(
		`^[A-Za-z0-9:_.\\@][A-Za-z0-9:_.\\@-]*\.(service|mount|target|socket|timer|path|swap|automount|scope|` +
			`slice|device)$`)
	agentName    = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)
	instanceName = regexp.MustCompile(`^[\pL0-9_][\pL0-9_.:@+-]*$`)
	paramName    = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)
)

func parseEntries(key string, lines []string, shell bool) (out []reactor.Entry, err error) {
	for i, line := range lines {
		e := reactor.Entry{Script: line}
		if !shell {
			e, err = ParseEntry(line)
		}
		if err == nil && strings.TrimSpace(line) == "" {
			e.Script = ":" // an empty shell command succeeds
		}
		if err != nil {
			return nil, fmt.Errorf("entry %d of %s: %w", i+1, key, err)
		}
		out = append(out, e)
	}
	return out, nil
}

// ParseEntry parses a unit name or "ocf:VENDOR:AGENT INSTANCE key=value ...". Errors never include values, which
// may be secrets.
func ParseEntry(line string) (reactor.Entry, error) {
	// Backslashes in a unit name are systemd's escapes, as in mnt-my\x2ddata.mount, and must be preserved.
	if unit := strings.TrimSpace(line); unitName.MatchString(unit) && !strings.HasPrefix(unit, "ocf:") {
		return reactor.Entry{Unit: unit}, nil
	}
	words, err := Split(line)
	if err != nil {
		return reactor.Entry{}, err
	}
	if len(words) == 0 {
		return reactor.Entry{}, errors.New("it is empty; remove it")
	}
	agent, isAgent := strings.CutPrefix(words[0], "ocf:")
	if !isAgent {
		if len(words) > 1 || !unitName.MatchString(words[0]) {
			return reactor.Entry{}, fmt.Errorf("%q is not a systemd unit; use a full unit name, "+
				"such as nginx.service, or ocf:VENDOR:AGENT INSTANCE key=value", words[0])
		}
		return reactor.Entry{Unit: words[0]}, nil
	}
	vendor, kind, _ := strings.Cut(agent, ":")
	if !agentName.MatchString(vendor) || !agentName.MatchString(kind) {
		return reactor.Entry{}, fmt.Errorf("%q is not a valid agent; use ocf:VENDOR:AGENT, "+
			"such as ocf:heartbeat:IPaddr2", words[0])
	}
	if len(words) < 2 || !instanceName.MatchString(words[1]) {
		return reactor.Entry{}, fmt.Errorf("%s has no valid instance name; add a name that consists of letters, "+
			"digits, dots, underscores and dashes", words[0])
	}
	a := &reactor.Agent{Vendor: vendor, Type: kind, Instance: words[1]}
	for _, w := range words[2:] {
		name, value, _ := strings.Cut(w, "=") // a name alone has an empty value
		if !paramName.MatchString(name) || strings.ContainsRune(value, 0) {
			return reactor.Entry{}, fmt.Errorf("parameter %d of %s is not of the form key=value",
				len(a.Params)+1, words[1])
		}
		a.Params = append(a.Params, reactor.Param{Name: name, Value: value})
	}
	return reactor.Entry{Agent: a}, nil
}
