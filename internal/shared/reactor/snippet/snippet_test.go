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
