package diagnose_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor/diagnose"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func TestDiagnose(t *testing.T) {
	promote := func(n *diagnose.NodeFacts) { n.Role = "Primary" }
	unreachable := func(n *diagnose.NodeFacts) { n.Reachable, n.UnreachableReason = false, "switched off" }
	for _, c := range []struct {
		name string
		w    *scenario
		// findings lists the expected findings with their nodes, and safe the pairs that may be reconnected,
		// as "NODE-PEER". choices lists the survivors and their victims as "SURVIVOR=SAME_DATA>VICTIMS".
		findings, safe, choices []string
		message                 string
	}{
		{name: "healthy", w: newScenario("n1", "n2", "n3")},
		{
			name:     "both nodes have written",
			w:        splitBrain(),
			findings: []string{"split-brain n1 n2"},
			choices:  []string{"n1>n2", "n2>n1"},
			message:  "Split brain",
		},
		{
			name:     "both nodes have written, one is in use",
			w:        splitBrain().change("n2", promote),
			findings: []string{"split-brain n1 n2"},
			choices:  []string{"n1>n2 in use n2", "n2>n1"},
		},
		{
			name: "diverged several generations ago",
			w: newScenario("n1", "n2").link("n1", "n2", "StandAlone", 64, 8).
				gi("n1", "n2", genA, genOther, genBase).gi("n2", "n1", genB, genUnrelated, genBase),
			findings: []string{"split-brain n1 n2"},
			choices:  []string{"n1>n2", "n2>n1"},
		},
		{
			name:     "disconnected by an administrator",
			w:        newScenario("n1", "n2").link("n1", "n2", "StandAlone", 0, 0),
			findings: []string{"stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
			message:  "same data",
		},
		{
			name: "StandAlone at one end",
			w: newScenario("n1", "n2").link("n1", "n2", "Connecting", 0, 0).change("n2", func(n *diagnose.NodeFacts) {
				n.Links["n1"] = diagnose.LinkFacts{State: "StandAlone"}
			}),
			findings: []string{"stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
		},
		{
			name:     "one node has written",
			w:        newScenario("n1", "n2").link("n1", "n2", "StandAlone", 64, 0).gi("n1", "n2", genA, genBase),
			findings: []string{"stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
			message:  "n1 has newer data than n2",
		},
		{
			name: "one node wrote several generations ago",
			w: newScenario("n1", "n2").link("n1", "n2", "StandAlone", 64, 0).
				gi("n2", "n1", genB, genOther, genBase),
			findings: []string{"stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
			message:  "full resync",
		},
		{
			name: "interrupted resync, confirmed by a third replica",
			w: newScenario("n1", "n2", "n3").link("n2", "n3", "StandAlone", 0, 64).
				gi("n1", "n2", genA, genBase).gi("n3", "n2", genA, genOther, genBase).
				gi("n2", "n3", genB, genUnrelated, genOther).disk("n2", "Inconsistent"),
			findings: []string{"disk n2", "stand-alone n2 n3"},
			safe:     []string{"n2-n3"},
			message:  "interrupted; n3 has the missing data",
		},
		{name: "interrupted resync, no third replica", w: newScenario("n2", "n3").link("n2", "n3", "StandAlone", 0, 64).
			gi("n3", "n2", genA, genOther, genBase).gi("n2", "n3", genB, genUnrelated, genOther).
			disk("n2", "Inconsistent"),
			findings: []string{"disk n2", "split-brain n2 n3"}, choices: []string{"n3>n2"}},
		{
			name: "interrupted resync, the UpToDate replicas differ",
			w: newScenario("n1", "n2", "n3").link("n2", "n3", "StandAlone", 0, 64).
				gi("n1", "n2", genUnrelated, genBase).gi("n3", "n2", genA, genOther, genBase).
				gi("n2", "n3", genB, genUnrelated, genOther).disk("n2", "Inconsistent"),
			findings: []string{"disk n2", "split-brain n2 n3"},
			choices:  []string{"n3>n2"},
		},
		{
			name: "one node has written, the other is in use",
			w: newScenario("n1", "n2").link("n1", "n2", "StandAlone", 64, 0).gi("n1", "n2", genA, genBase).
				change("n2", promote),
			findings: []string{"stand-alone n1 n2"},
			message:  "n2 is in use with older data",
		},
		{
			name: "the older node has its own bitmap UUID",
			w: newScenario("n1", "n2").link("n1", "n2", "StandAlone", 64, 8).gi("n1", "n2", genA, genBase).
				gi("n2", "n1", genBase, genOther),
			findings: []string{"possible-split-brain n1 n2"},
			choices:  []string{"n1>n2"},
		},
		{
			name:     "a third node has all data of the older node",
			w:        afterPrimaryDiskFailure(0),
			findings: []string{"disk n1", "stand-alone n1 n3"},
			safe:     []string{"n1-n3"},
			message:  "n3 has newer data than n1",
		},
		{
			name:     "the third node may be missing data of the older node",
			w:        afterPrimaryDiskFailure(genOther),
			findings: []string{"disk n1", "possible-split-brain n1 n3"},
			choices:  []string{"n3=n2>n1"},
		},
		{
			name:     "the third node has different data",
			w:        afterPrimaryDiskFailure(0).gi("n2", "n1", genB, genBase),
			findings: []string{"disk n1", "possible-split-brain n1 n3"},
			choices:  []string{"n3>n1"},
		},
		{
			name: "both in use with the same data",
			w: newScenario("n1", "n2").link("n1", "n2", "StandAlone", 0, 0).change("n1", promote).
				change("n2", promote),
			findings: []string{"stand-alone n1 n2"},
			message:  "Both are in use",
		},
		{
			name: "one node was just created",
			w: newScenario("n1", "n2").link("n1", "n2", "StandAlone", 0, 0).gi("n2", "n1", drbd.JustCreated, 0).
				disk("n2", "Inconsistent"),
			findings: []string{"disk n2", "stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
			message:  "never had data",
		},
		{
			name:     "unrelated",
			w:        newScenario("n1", "n2").link("n1", "n2", "StandAlone", 0, 0).gi("n2", "n1", genUnrelated, 0),
			findings: []string{"unrelated n1 n2"},
			message:  "no data generation in common",
		},
		{
			name: "new volume used only by a diskless node",
			w: newScenario("n1", "n2").link("n1", "n2", "StandAlone", 0, 0).gi("n1", "n2", 0, 0).
				gi("n2", "n1", 0, 0),
			findings: []string{"stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
		},
		{
			name: "new volume, Outdated on one node",
			w: newScenario("n1", "n2").link("n1", "n2", "StandAlone", 0, 0).gi("n1", "n2", 0, 0, genOther).
				gi("n2", "n1", genA, 0, genOther).disk("n1", "Outdated"),
			findings: []string{"disk n1", "stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
		},
		{
			name: "new volume, UpToDate on both nodes",
			w: newScenario("n1", "n2").link("n1", "n2", "StandAlone", 0, 0).gi("n1", "n2", 0, 0, genOther).
				gi("n2", "n1", genA, 0, genOther),
			findings: []string{"possible-split-brain n1 n2"},
			choices:  []string{"n2>n1"},
		},
		{
			name: "a failed disk reports no identifiers",
			w: newScenario("n1", "n2").link("n1", "n2", "StandAlone", 0, 0).gi("n1", "n2", 0, 0).
				disk("n1", "Failed"),
			findings: []string{"disk n1", "stand-alone n1 n2"},
			message:  "could not be read",
		},
		{
			name: "identifiers unknown",
			w: newScenario("n1", "n2").link("n1", "n2", "StandAlone", 0, 0).
				change("n2", func(n *diagnose.NodeFacts) { clear(n.Volumes[0].GI) }),
			findings: []string{"stand-alone n1 n2"},
			message:  "could not be read",
		},
		{
			name:     "the peer is unreachable",
			w:        splitBrain().change("n2", unreachable),
			findings: []string{"unreachable n2"},
			message:  "switched off",
		},
		{
			name:     "network problem",
			w:        newScenario("n1", "n2").link("n1", "n2", "Connecting", 0, 0),
			findings: []string{"disconnected n1 n2"},
			message:  "check the network",
		},
		{
			name:     "split brain that DRBD has not detected",
			w:        splitBrain().link("n1", "n2", "Connecting", 64, 8),
			findings: []string{"split-brain n1 n2"},
		},
		{
			name: "two nodes against one",
			w: newScenario("n1", "n2", "n3").link("n1", "n2", "StandAlone", 64, 8).
				link("n2", "n3", "StandAlone", 8, 64).
				gi("n1", "n2", genA, genBase).gi("n3", "n2", genA, genBase).gi("n2", "n1", genB, genBase).
				gi("n2", "n3", genB, genBase),
			findings: []string{"split-brain n1 n2", "split-brain n2 n3"},
			choices:  []string{"n1=n3>n2", "n2>n1 n3"},
		},
		{
			name:     "StandAlone pair and an unreachable third node",
			w:        newScenario("n1", "n2", "n3").change("n3", unreachable).link("n1", "n2", "StandAlone", 0, 0),
			findings: []string{"unreachable n3", "stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
		},
		{
			name: "three-way split brain",
			w: newScenario("n1", "n2", "n3").link("n1", "n2", "StandAlone", 1, 1).link("n2", "n3", "StandAlone", 1, 1).
				link("n1", "n3", "StandAlone", 1, 1).
				gi("n1", "n2", genA, genBase).gi("n1", "n3", genA, genBase).gi("n2", "n1", genB, genBase).gi("n2", "n3",
				genB, genBase).gi("n3", "n1", genUnrelated, genBase).gi("n3", "n2", genUnrelated, genBase),
			findings: []string{"split-brain n1 n2", "split-brain n1 n3", "split-brain n2 n3"},
			choices:  []string{"n1>n2 n3", "n2>n1 n3", "n3>n1 n2"},
		},
		{
			name: "a generation recorded only toward a third node",
			w: newScenario("n1", "n2", "n3").link("n1", "n2", "StandAlone", 64, 0).gi("n1", "n3", genA, genBase).
				gi("n3", "n1", genA, 0),
			findings: []string{"stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
			message:  "n1 has newer data",
		},
		{
			name:     "diskless",
			w:        newScenario("n1", "n2").client("n2"),
			findings: []string{"stand-alone n1 n2"},
			safe:     []string{"restart n2-n1"},
		},
		{
			name:     "diskless and in use",
			w:        newScenario("n1", "n2").client("n2").change("n2", promote),
			findings: []string{"stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
			message:  "newer data than n1 has",
		},
		{
			name:     "diskless, a third node is diskful",
			w:        newScenario("n1", "n2", "n3").client("n2"),
			findings: []string{"stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
		},
		{
			name:     "diskless, a third node may have newer data",
			w:        newScenario("n1", "n2", "n3").client("n2").change("n3", unreachable),
			findings: []string{"unreachable n3", "stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
		},
		{
			name: "diskless, a third node has a detached disk",
			w: newScenario("n1", "n2", "n3").client("n2").disk("n3", "Diskless").
				link("n2", "n3", "Connecting", 0, 0),
			findings: []string{"disk n3", "stand-alone n1 n2", "disconnected n2 n3"},
			safe:     []string{"n1-n2"},
		},
		{
			name: "diskless, a third node has newer data",
			w: newScenario("n1", "n2", "n3").client("n2").link("n2", "n3", "Connecting", 0, 0).
				link("n1", "n3", "Connecting", 0, 8).gi("n3", "n1", genA, genBase),
			findings: []string{"stand-alone n1 n2", "disconnected n1 n3", "disconnected n2 n3"},
			safe:     []string{"n1-n2"},
		},
		{
			name: "diskless, a third node has older data",
			w: newScenario("n1", "n2", "n3").client("n2").link("n2", "n3", "Connecting", 0, 0).
				link("n1", "n3", "Connecting", 8, 0).gi("n1", "n3", genA, genBase),
			findings: []string{"stand-alone n1 n2", "disconnected n1 n3", "disconnected n2 n3"},
			safe:     []string{"restart n2-n1"},
		},
		{
			name:     "diskless, an inactive replica may have newer data",
			w:        newScenario("n1", "n2").client("n2").uninspected("n3"),
			findings: []string{"stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
			message:  "may be on n3",
		},
		{
			name: "suspended by quorum loss",
			w: newScenario("n1", "n2").change("n1", func(n *diagnose.NodeFacts) {
				n.Suspended = []string{"quorum"}
			}),
			findings: []string{"suspended n1"},
			message:  "quorum",
		},
		{
			name: "without quorum",
			w: newScenario("n1", "n2").change("n1", func(n *diagnose.NodeFacts) {
				n.Volumes[0] = diagnose.VolumeFacts{Disk: "UpToDate", Quorum: drbd.No}
			}),
			findings: []string{"suspended n1"},
		},
		{
			name:     "outdated",
			w:        newScenario("n1", "n2").disk("n2", "Outdated"),
			findings: []string{"disk n2"},
			message:  "other nodes have newer data",
		},
		{
			name: "stuck in Consistent",
			w: newScenario("n1", "n2").change("n2", func(n *diagnose.NodeFacts) {
				n.Volumes[0] = diagnose.VolumeFacts{Disk: "Consistent", Quorum: drbd.Yes}
			}),
			findings: []string{"disk n2"},
			message:  "drbdadm primary",
		},
		{
			name:     "a client accepts no replica as UpToDate",
			w:        disklessMismatch(),
			findings: []string{"diskless-mismatch n3"},
			safe:     []string{"restart n3-n1"},
			message:  "has seen a different data generation",
		},
		{
			name: "a client accepts one replica as UpToDate",
			w: disklessMismatch().change("n3", func(n *diagnose.NodeFacts) {
				n.Links["n2"].Volumes[0] = diagnose.LinkVolume{Disk: "UpToDate"}
			}),
		},
		{
			name:     "a client in use accepts no replica as UpToDate",
			w:        disklessMismatch().change("n3", promote),
			findings: []string{"diskless-mismatch n3"},
		},
		{
			name:     "a client accepts no replica as UpToDate, one node is unreachable",
			w:        disklessMismatch().change("n2", unreachable),
			findings: []string{"unreachable n2", "diskless-mismatch n3"},
		},
		{
			name:     "a client accepts no replica as UpToDate, and none is UpToDate",
			w:        disklessMismatch().disk("n1", "Inconsistent").disk("n2", "Inconsistent"),
			findings: []string{"disk n1", "disk n2", "no-up-to-date-replica n1 n2"},
		},
		{
			name:     "all outdated",
			w:        allOutdated("n1", "n2", "n3"),
			findings: []string{"no-up-to-date-replica n1 n2 n3"},
			safe:     []string{"mark-up-to-date n1-n2"},
			message:  "connected and identical",
		},
		{
			name:     "all outdated, out-of-sync blocks between two of three",
			w:        allOutdated("n1", "n2", "n3").outOfSync("n1", "n2"),
			findings: []string{"no-up-to-date-replica n1 n2 n3"},
			safe:     []string{"mark-up-to-date n3-n1"},
			message:  "connected and identical",
		},
		{
			name:     "all outdated, out-of-sync blocks at every node",
			w:        allOutdated("n1", "n2", "n3").outOfSync("n1", "n2").outOfSync("n1", "n3"),
			findings: []string{"disk n1", "disk n2", "disk n3", "no-up-to-date-replica n1 n2 n3"},
		},
		{
			name:     "all outdated, out-of-sync blocks between the only two",
			w:        allOutdated("n1", "n2").outOfSync("n2", "n1"),
			findings: []string{"disk n1", "disk n2", "no-up-to-date-replica n1 n2"},
		},
		{
			name: "all outdated, a client",
			w: allOutdated("n1", "n2", "n3").change("n3", func(n *diagnose.NodeFacts) {
				n.Diskless = true
			}).disk("n3", "Diskless"),
			findings: []string{"no-up-to-date-replica n1 n2"},
			safe:     []string{"mark-up-to-date n1-n2"},
		},
		{
			name: "all outdated, a client in use",
			w: allOutdated("n1", "n2", "n3").change("n3", func(n *diagnose.NodeFacts) {
				n.Diskless, n.Role = true, "Primary"
			}).disk("n3", "Diskless"),
			findings: []string{"no-up-to-date-replica n1 n2"},
		},
		{
			name:     "all outdated, one diskful replica",
			w:        allOutdated("n1"),
			findings: []string{"no-up-to-date-replica n1"},
			choices:  []string{"n1>"},
			message:  "last diskful replica",
		},
		{
			name: "all outdated, one diskful replica and a client",
			w: allOutdated("n1", "n2").change("n2", func(n *diagnose.NodeFacts) {
				n.Diskless = true
			}).disk("n2", "Diskless"),
			findings: []string{"no-up-to-date-replica n1"},
			choices:  []string{"n1>"},
		},
		{
			name: "all outdated, one diskful replica, a client in use",
			w: allOutdated("n1", "n2").change("n2", func(n *diagnose.NodeFacts) {
				n.Diskless, n.Role = true, "Primary"
			}).disk("n2", "Diskless"),
			findings: []string{"disk n1", "no-up-to-date-replica n1"},
		},
		{
			name: "all outdated, one diskful replica, a client is unreachable",
			w: allOutdated("n1", "n2").change("n2", func(n *diagnose.NodeFacts) {
				n.Diskless, n.Reachable = true, false
			}),
			findings: []string{"disk n1", "unreachable n2", "no-up-to-date-replica n1"},
			message:  "backup",
		},
		{
			name:     "all outdated, one diskful replica, an inactive replica may have newer data",
			w:        allOutdated("n1").uninspected("n3"),
			findings: []string{"disk n1", "no-up-to-date-replica n1"},
			message:  "backup",
		},
		{
			name:     "all outdated, one node is unreachable",
			w:        allOutdated("n1", "n2", "n3").change("n3", unreachable),
			findings: []string{"disk n1", "disk n2", "unreachable n3", "no-up-to-date-replica n1 n2"},
		},
		{
			name:     "all outdated, one disk failed",
			w:        allOutdated("n1", "n2", "n3").disk("n3", "Failed"),
			findings: []string{"disk n1", "disk n2", "disk n3", "no-up-to-date-replica n1 n2 n3"},
		},
		{
			name:     "all outdated, an inactive replica may have newer data",
			w:        allOutdated("n1", "n2").uninspected("n3"),
			findings: []string{"no-up-to-date-replica n1 n2"},
		},
		{
			name:     "all outdated, different generations",
			w:        allOutdated("n1", "n2").gi("n1", "n2", genA, genBase),
			findings: []string{"disk n1", "disk n2", "no-up-to-date-replica n1 n2"},
		},
		{
			name:     "all outdated, not connected",
			w:        allOutdated("n1", "n2").link("n1", "n2", "Connecting", 0, 0),
			findings: []string{"disk n1", "disk n2", "disconnected n1 n2", "no-up-to-date-replica n1 n2"},
		},
		{
			name: "all outdated, disconnected in order to be marked UpToDate",
			w: allOutdated("n1", "n2").link("n1", "n2", "Connecting", 0, 0).change("n1", func(n *diagnose.NodeFacts) {
				n.Links["n2"] = diagnose.LinkFacts{State: "StandAlone"}
			}),
			findings: []string{"disk n1", "disk n2", "stand-alone n1 n2", "no-up-to-date-replica n1 n2"},
			safe:     []string{"n1-n2"},
		},
		{
			name: "one node is marked UpToDate and still disconnected",
			w: newScenario("n1", "n2").disk("n2", "Outdated").link("n1", "n2", "Connecting", 0, 0).
				gi("n1", "n2", genA, genBase).change("n1", func(n *diagnose.NodeFacts) {
				n.Links["n2"] = diagnose.LinkFacts{State: "StandAlone"}
			}),
			findings: []string{"disk n2", "stand-alone n1 n2"},
			safe:     []string{"n1-n2"},
		},
		{
			name:     "all outdated, identifiers unknown",
			w:        allOutdated("n1", "n2").change("n2", func(n *diagnose.NodeFacts) { clear(n.Volumes[0].GI) }),
			findings: []string{"disk n1", "disk n2", "no-up-to-date-replica n1 n2"},
		},
		{name: "no UpToDate replica", w: newScenario("n1", "n2").disk("n1", "Inconsistent").disk("n2", "Inconsistent"),
			findings: []string{"disk n1", "disk n2", "no-up-to-date-replica n1 n2"}, message: "backup"},
		{name: "resync", w: newScenario("n1", "n2").disk("n2", "Inconsistent").change("n2",
			func(n *diagnose.NodeFacts) {
				n.Links["n1"] = diagnose.LinkFacts{
					State:   "Connected",
					Volumes: map[int]diagnose.LinkVolume{0: {Replication: "SyncTarget"}},
				}
			}), findings: []string{"resync n2"}},
		{
			name:     "down",
			w:        newScenario("n1", "n2").change("n2", func(n *diagnose.NodeFacts) { n.Running = false }),
			findings: []string{"down n2"},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := diagnose.Diagnose(c.w.f)
			kinds, safe, choices, messages := summarize(got)
			if diff := cmp.Diff([][]string{c.findings, c.safe, c.choices},
				[][]string{kinds, safe, choices}); diff != "" {
				t.Errorf("(-want +got):\n%s%s", diff, messages)
			}
			if !strings.Contains(messages, c.message) {
				t.Errorf("messages do not contain %q: %s", c.message, messages)
			}
			if got.Healthy != (len(c.findings) == 0) {
				t.Errorf("Healthy = %v", got.Healthy)
			}
		})
	}
}

func summarize(d v1.Diagnosis) (kinds, safe, choices []string, messages string) {
	for _, f := range d.Findings {
		kinds = append(kinds, f.Kind+" "+strings.Join(f.Nodes, " "))
		messages += f.Message + "\n"
	}
	for _, a := range d.SafeActions {
		safe = append(safe, strings.TrimPrefix(a.Kind+" ", v1.DoctorReconnect+" ")+a.Node+"-"+a.Peer)
	}
	for _, c := range d.Choices {
		text := strings.Join(append([]string{c.Survivor}, c.SameData...), "=") + ">" + strings.Join(c.Victims, " ")
		if len(c.InUse) > 0 {
			text += " in use " + strings.Join(c.InUse, " ")
		}
		choices = append(choices, text)
	}
	return kinds, safe, choices, messages
}

// After several failed reconnects, the action is reported as ineffective, with advice for a manual repair,
// until the state of the nodes changes.
func TestDiagnoseIneffectiveReconnect(t *testing.T) {
	interruptedResync := func() *scenario {
		w := newScenario("n1", "n2", "n3").link("n2", "n3", "StandAlone", 0, 64)
		return w.gi("n3", "n2", genUnrelated, 0).gi("n3", "n1", genUnrelated, 0).disk("n3", "Inconsistent")
	}
	first := diagnose.Diagnose(interruptedResync().f).SafeActions
	if len(first) != 1 || first[0].Ineffective {
		t.Fatalf("initial actions: %+v", first)
	}
	afterAttempts := func(times int) *scenario {
		return interruptedResync().change("n2", func(n *diagnose.NodeFacts) {
			l := n.Links["n3"]
			l.Attempts, l.Situation = times, first[0].Situation
			n.Links["n3"] = l
		})
	}
	for _, c := range []struct {
		name        string
		w           *scenario
		ineffective bool
	}{
		{"once", afterAttempts(1), false},
		{"several times", afterAttempts(3), true},
		{"state has changed", afterAttempts(3).gi("n3", "n2", genOther, 0), false},
	} {
		got := diagnose.Diagnose(c.w.f)
		_, _, _, messages := summarize(got)
		if len(got.SafeActions) != 1 || got.SafeActions[0].Ineffective != c.ineffective ||
			strings.Contains(messages, "Delete the replica on n3 and create it again") != c.ineffective {
			t.Errorf("%s: %+v: %s", c.name, got.SafeActions, messages)
		}
	}
}

// A split-brain diagnosis reports how much data would be lost, since when, and which command to run.
func TestDiagnoseSplitBrainDetails(t *testing.T) {
	d := diagnose.Diagnose(splitBrain().f)
	f := d.Findings[0]
	if f.Since != 1000 || f.OutOfSyncKiB == nil || *f.OutOfSyncKiB != 72 {
		t.Errorf("since %d, out of sync %v", f.Since, f.OutOfSyncKiB)
	}
	if c := d.Choices[0]; !strings.Contains(c.Loss, "up to 8 KiB") || c.Command != "holdfast doctor web --survivor n1" {
		t.Errorf("choice %+v", c)
	}
	thick := splitBrain().change("n2", func(n *diagnose.NodeFacts) {
		n.NoSnapshot = "storage pool 'p' is of kind LVM"
	}).f
	if c := diagnose.Diagnose(thick).Choices[0]; len(c.NoSnapshot) != 1 || !strings.Contains(c.NoSnapshot[0],
		"kind LVM") || c.Command != "holdfast doctor web --survivor n1 --without-snapshot" {
		t.Errorf("choice without a snapshot %+v", c)
	}
	for _, id := range []drbd.UUID{genA, genB} {
		if !strings.Contains(f.Message, id.String()) {
			t.Errorf("no generation %s in %q", id, f.Message)
		}
	}
}
