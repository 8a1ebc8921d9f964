package snippet_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

const controllerSnippet = `
[[promoter]]
id = "linstor"
[promoter.resources.linstor_db]
start = ["var-lib-linstor.mount", "linstor-controller.service",
  "ocf:heartbeat:IPaddr2 ip1 ip=10.0.0.9 cidr_netmask=24 'label=two words'"]
on-drbd-demote-failure = "reboot"
preferred-nodes = ["a", "b"]
preferred-nodes-policy = "start-only"
secondary-force = false
target-as = "Wants"
colour = "red"
[[prometheus]]
address = ":9942"
`

func TestParse(t *testing.T) {
	f, err := snippet.Parse("/etc/x.toml", []byte(controllerSnippet))
	if err != nil {
		t.Fatal(err)
	}
	want := []reactor.Service{{
		Resource:            "linstor_db",
		Path:                "/etc/x.toml",
		DemoteFailureAction: reactor.FailureReboot,
		DelayFactor:         1,
		PreferredNodes:      []string{"a", "b"},
		PreferAtStart:       true,
		GracePeriod:         5 * time.Second,
		AdjustOnStart:       true,
		TolerateFailure:     true,
		Start: []reactor.Entry{
			{Unit: "var-lib-linstor.mount"}, {Unit: "linstor-controller.service"},
			{Agent: &reactor.Agent{
				Vendor:   "heartbeat",
				Type:     "IPaddr2",
				Instance: "ip1",
				Params: []reactor.Param{
					{
						Name:  "ip",
						Value: "10.0.0.9",
					}, {Name: "cidr_netmask", Value: "24"}, {Name: "label", Value: "two words"}},
			}}},
	}}
	if diff := cmp.Diff(want, f.Services); diff != "" {
		t.Error(diff)
	}
	warned := len(f.Warnings) == 1 &&
		strings.Contains(f.Warnings[0], "/etc/x.toml:12: promoter.resources.linstor_db.colour")
	if !warned || len(f.OtherPlugins) > 0 || len(f.Exporters) != 1 {
		t.Errorf("got warnings %q and other plugins %q", f.Warnings, f.OtherPlugins)
	}
}

func TestParseRejectsInvalidFiles(t *testing.T) {
	head := "[[promoter]]\n[promoter.resources.r]\n"
	for text, want := range map[string]string{
		"[[promoter": "f.toml:1",
		"[[promoter]]\n[promoter.resources.\"--all\"]\n":        "invalid DRBD resource name",
		head + `start = ["nginx"]`:                              "nginx.service",
		head + `start = ["--now.service"]`:                      "not a systemd unit",
		head + `start = ["a.service b.service"]`:                "not a systemd unit",
		head + `start = ["ocf:heartbeat:../../bin/sh x"]`:       "not a valid agent",
		head + `start = ["ocf:heartbeat:IPaddr2"]`:              "no valid instance name",
		head + `start = ["ocf:heartbeat:IPaddr2 a p'assword"]`:  "not closed",
		head + `start = ["ocf:heartbeat:IPaddr2 a LD-X=sesam"]`: "parameter 1 of a",
		head + `start = [""]`:                                   "entry 1 of start",
		head + `on-drbd-demote-failure = "rm -rf"`:              "reboot-immediate",
		head + `on-quorum-loss = "x"`:                           "shutdown, freeze",
		head + `fencing-promote-delay = -1`:                     "from 0 to",
		head + `start = 5`:                                      "f.toml:3",
	} {
		f, err := snippet.Parse("f.toml", []byte(text))
		if err == nil || !strings.Contains(err.Error(), want) || len(f.Services) > 0 {
			t.Errorf("Parse(%q) returned error %v, want %q", text, err, want)
		}
		if err != nil && (strings.Contains(err.Error(), "sesam") || strings.Contains(err.Error(), "assword")) {
			t.Errorf("the error reveals a value: %v", err)
		}
	}
}

func TestJoinSplitRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		words := rapid.SliceOf(rapid.String()).Draw(t, "words")
		got, err := snippet.Split(snippet.Join(words...))
		if err != nil || !slices.Equal(got, words) {
			t.Fatalf("Split(Join(%q)) = %q, %v", words, got, err)
		}
	})
}

// TestReactorKeys covers every plugin, key and enum value of drbd-reactor 1.11.
func TestReactorKeys(t *testing.T) {
	const head = "[[promoter]]\nid = 'x'\nmetadata = 1\n[promoter.resources.r]\n"
	warnings := map[string]string{
		"snippets = '/x'":                     "",
		"snippets = 'x'":                      "relative",
		"statistics-poll-interval = 1":        "statistics-poll-interval",
		"snippets-monitoring-interval = 1":    "snippets-monitoring-interval",
		"[[log]]\nlevel = 'off'\nfile = '/x'": "log",
		"[[debugger]]\nid = 'x'":              "debugger",
		"[[future]]\n[[future.x]]\ny = 1":     "unknown key",
		head + "on-stop-failure = 'x'":        "on-stop-failure",
		head + "stop = ['umount /x']":         "stop has no effect",
		head + "fencing-promote-delay = 9999": "reduced",

		head + "runner = 'shell'\nstart = ['']": "",
		"promoter = [{resources = {r = {}}}]":   "",
		"[promoter.resources.r]\nstart = []":    "",

		"[[prometheus]]\naddress = '[::]:1'\nenums = true\nid = 'x'":                        "",
		"[[agentx]]\naddress = 'a:1'\ncache-max = 1\nagent-timeout = 1\npeer-states = true": "agentx",
	}
	for _, kind := range []string{"resource", "device", "peerdevice", "connection"} {
		rule := "[[umh." + kind + "]]\nname = 'n'\ncommand = 'c'\nevent-type = 'Change'\nresource-name = 'r'\n" +
			"volume = 0\npeer-node-id = 1\nold.role = {operator = 'NotEquals', value = 'Primary'}\n" +
			"new.role = 'Primary'\n[umh." + kind + ".env]\nA = 'b'\n"
		warnings["[[umh]]\nid = 'x'\n"+rule+rule] = "umh"
	}
	for keys, values := range map[string]string{
		"start stop preferred-nodes": "[] ['a.service']",
		"runner":                     "'systemd' 'shell'",
		"dependencies-as target-as":  "'Wants' 'Requires' 'Requisite' 'BindsTo'",
		"preferred-nodes-policy":     "'always' 'start-only'",
		"on-quorum-loss":             "'shutdown' 'freeze'",
		"on-disk-detach":             "'ignore' 'fail-over'",
		"on-drbd-demote-failure": "'none' 'reboot' 'reboot-force' 'reboot-immediate' 'poweroff' 'poweroff-force' " +
			"'poweroff-immediate' 'exit' 'exit-force'",
		"sleep-before-promote-factor fencing-promote-delay":              "0 60",
		"stop-services-on-exit secondary-force adjust-resource-on-start": "true false",
	} {
		for key := range strings.FieldsSeq(keys) {
			for value := range strings.FieldsSeq(values) {
				warnings[head+key+" = "+value] = ""
			}
		}
	}
	for text, want := range warnings {
		f, err := snippet.Parse("f.toml", []byte(text))
		got := strings.Join(f.Warnings, "\n")
		if err != nil || !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("Parse(%q): error %v, warnings %q, want %q", text, err, got, want)
		}
	}
}

func TestReactorEntries(t *testing.T) {
	for line, want := range map[string]reactor.Entry{
		` mnt-my\x2ddata.mount `: {Unit: `mnt-my\x2ddata.mount`},
		"ocf:v:T ip:1 \\\n a=b#c # it's a comment\n flag\r\n": {Agent: &reactor.Agent{Vendor: "v", Type: "T",
			Instance: "ip:1", Params: []reactor.Param{{Name: "a", Value: "b#c"}, {Name: "flag"}}}},
	} {
		if got, err := snippet.ParseEntry(line); err != nil || !cmp.Equal(want, got) {
			t.Errorf("ParseEntry(%q): %v\n%s", line, err, cmp.Diff(want, got))
		}
	}
}
