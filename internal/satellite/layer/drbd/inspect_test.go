package drbd_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/doctor"
	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// examine asks all nodes and gives what the doctor makes of it.
func (l *lab) examine() v1.Diagnosis {
	l.t.Helper()
	f := doctor.Facts{Resource: "web"}
	for i, n := range l.nodes {
		in, err := drbdlayer.Inspect(context.Background(), n.m.Observer(), &n.spec)
		if err != nil {
			l.t.Fatal(err)
		}
		text, _ := json.Marshal(in)
		if strings.Contains(string(text), labSecret) {
			l.t.Fatalf("the answer has the secret: %s", text)
		}
		var over link.InspectAnswer
		if err := json.Unmarshal(text, &over); err != nil {
			l.t.Fatal(err)
		}
		f.Nodes = append(f.Nodes, doctor.NodeFactsOf(l.spec.Nodes[i].Name, l.spec.Nodes[i].Diskless, over))
	}
	return doctor.Diagnose(f)
}

// first is the first finding and its nodes.
func first(d v1.Diagnosis) string {
	if len(d.Findings) == 0 {
		return ""
	}
	return strings.Join(append([]string{d.Findings[0].Kind}, d.Findings[0].Nodes...), " ")
}

func (l *lab) write(node int, value string) {
	l.t.Helper()
	if err := l.nodes[node].m.SetMark(labDevice, simhost.MarkData, value); err != nil {
		l.t.Fatal(err)
	}
}

// TestDoctorOnNodes: what the tools say leads to the right diagnosis, and the orders
// that follow from it end the split brain in favour of the one that was chosen.
func TestDoctorOnNodes(t *testing.T) {
	l := newLab(t, 3, 2, true)
	l.settle()
	if d := l.examine(); !d.Healthy {
		t.Fatalf("a new resource is ill: %+v", d.Findings)
	}
	l.net.Isolate("n2")
	l.write(0, "mine")
	l.write(1, "yours")
	l.net.HealAll()
	d := l.examine()
	if first(d) != v1.DoctorSplitBrain+" node-n1 node-n2" || len(d.Choices) != 2 || d.Choices[0].Survivor != "node-n1" || !slices.Equal(d.Choices[0].Losers, []string{"node-n2"}) {
		t.Fatalf("the diagnosis is %+v", d)
	}
	l.nodes[0].spec.DRBD.Reconnect, l.nodes[1].spec.DRBD.Discard = []int{1}, []int{0}
	l.nodes[1].spec.DRBD.Reconnect, l.nodes[2].spec.DRBD.Reconnect = []int{2}, []int{1}
	l.settle()
	if d := l.examine(); !d.Healthy {
		t.Errorf("still ill: %+v", d.Findings)
	}
	if got := l.nodes[1].m.Mark(labDevice, simhost.MarkData); got != "mine" {
		t.Errorf("the loser has %q", got)
	}
}

// TestDoctorReadsMetadata: a node that does not run the resource tells of its data by
// the metadata on its disk.
func TestDoctorReadsMetadata(t *testing.T) {
	l := newLab(t, 2, 2, true)
	l.settle()
	l.nodes[1].must("drbdsetup", "down", "web")
	in, err := drbdlayer.Inspect(context.Background(), l.nodes[1].m.Observer(), &l.nodes[1].spec)
	if err != nil || in.Running || len(in.Volumes) != 1 || len(in.Volumes[0].Generations) != 1 || in.Volumes[0].Problem != "" {
		t.Fatalf("answer %+v, %v", in, err)
	}
	if g := in.Volumes[0].Generations[0]; g.Peer != "node-n1" || !strings.HasPrefix(g.Current, labRandom[:15]) {
		t.Errorf("generation %+v", g)
	}
	if d := l.examine(); first(d) != v1.DoctorDown+" node-n2" {
		t.Errorf("the diagnosis is %+v", d)
	}
}

// TestInspectFails: a node whose tools do not answer is an error, never an answer
// that says that nothing is there.
func TestInspectFails(t *testing.T) {
	l := newLab(t, 2, 2, true)
	l.settle()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if in, err := drbdlayer.Inspect(ctx, l.nodes[0].process, &l.nodes[0].spec); !errors.Is(err, context.Canceled) {
		t.Errorf("answered %+v, %v", in, err)
	}
}
