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

const controller = `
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
	f, err := snippet.Parse("/etc/x.toml", []byte(controller))
	if err != nil {
		t.Fatal(err)
	}
	want := []reactor.Service{{Resource: "linstor_db", Path: "/etc/x.toml", Failure: reactor.FailureReboot, PauseFactor: 1, Preferred: []string{"a", "b"},
		PreferAtStart: true, Grace: 5 * time.Second, Adjust: true, Lenient: true, Start: []reactor.Entry{
			{Unit: "var-lib-linstor.mount"}, {Unit: "linstor-controller.service"},
			{Agent: &reactor.Agent{Vendor: "heartbeat", Type: "IPaddr2", Instance: "ip1", Params: []reactor.Param{
				{Name: "ip", Value: "10.0.0.9"}, {Name: "cidr_netmask", Value: "24"}, {Name: "label", Value: "two words"}}}}}}}
	if diff := cmp.Diff(want, f.Services); diff != "" {
		t.Error(diff)
	}
	if len(f.Warnings) != 1 || !strings.Contains(f.Warnings[0], "/etc/x.toml:12: promoter.resources.linstor_db.colour") || len(f.Others) > 0 || len(f.Exporters) != 1 {
		t.Errorf("warnings %q, others %q", f.Warnings, f.Others)
	}
}

func TestBadFiles(t *testing.T) {
	head := "[[promoter]]\n[promoter.resources.r]\n"
	for text, want := range map[string]string{
		"[[promoter": "f.toml:1",
		"[[promoter]]\n[promoter.resources.\"--all\"]\n":        "no resource of such a name",
		head + `start = ["nginx"]`:                              "nginx.service",
		head + `start = ["--now.service"]`:                      "no unit",
		head + `start = ["a.service b.service"]`:                "no unit",
		head + `start = ["ocf:heartbeat:../../bin/sh x"]`:       "names no agent",
		head + `start = ["ocf:heartbeat:IPaddr2"]`:              "name of its own",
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
			t.Errorf("%q gives %v, want %q", text, err, want)
		}
		if err != nil && (strings.Contains(err.Error(), "sesam") || strings.Contains(err.Error(), "assword")) {
			t.Errorf("the error shows a value: %v", err)
		}
	}
}

func TestJoinIsSplitAgain(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		words := rapid.SliceOf(rapid.String()).Draw(t, "words")
		got, err := snippet.Split(snippet.Join(words...))
		if err != nil || !slices.Equal(got, words) {
			t.Fatalf("%q became %q, %v", words, got, err)
		}
	})
}
