package drbd_test

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor/diagnose"
	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// diagnose inspects all nodes and returns the doctor's diagnosis.
func (l *simCluster) diagnose() v1.Diagnosis {
	l.t.Helper()
	f := diagnose.Facts{Resource: "web"}
	for i, n := range l.nodes {
		in, err := drbdlayer.Inspect(context.Background(), n.m.Observer(), &n.spec)
		if err != nil {
			l.t.Fatal(err)
		}
		text, _ := json.Marshal(in)
		if strings.Contains(string(text), testSecret) {
			l.t.Fatalf("the result contains the secret: %s", text)
		}
		var decoded link.InspectResponse
		if err := json.Unmarshal(text, &decoded); err != nil {
			l.t.Fatal(err)
		}
		f.Nodes = append(f.Nodes, diagnose.NodeFactsOf(l.spec.Nodes[i].Name, l.spec.Nodes[i].Diskless, decoded))
	}
	return diagnose.Diagnose(f)
}

// firstFinding returns the kind and the nodes of the first finding.
func firstFinding(d v1.Diagnosis) string {
	if len(d.Findings) == 0 {
		return ""
	}
	return strings.Join(append([]string{d.Findings[0].Kind}, d.Findings[0].Nodes...), " ")
}

func (l *simCluster) write(node int, value string) {
	l.t.Helper()
	if err := l.nodes[node].m.WriteContent(testDevice, simhost.KeyUserData, value); err != nil {
		l.t.Fatal(err)
	}
}

// TestDoctorResolvesSplitBrain checks that the inspection results lead to the correct diagnosis, and that the
// resulting instructions resolve the split brain in favor of the chosen survivor.
func TestDoctorResolvesSplitBrain(t *testing.T) {
	l := newSimCluster(t, 3, 2, true)
	l.settle()
	if d := l.diagnose(); !d.Healthy {
		t.Fatalf("a new resource is unhealthy: %+v", d.Findings)
	}
	l.net.Isolate("n2")
	l.write(0, "from-n1")
	l.write(1, "from-n2")
	l.net.HealAll()
	d := l.diagnose()
	choicesOK := len(d.Choices) == 2 && d.Choices[0].Survivor == "node-n1" &&
		slices.Equal(d.Choices[0].Victims, []string{"node-n2"})
	if firstFinding(d) != v1.DoctorSplitBrain+" node-n1 node-n2" || !choicesOK {
		t.Fatalf("unexpected diagnosis %+v", d)
	}
	l.nodes[0].spec.DRBD.Reconnect, l.nodes[1].spec.DRBD.Discard = []int{1}, []int{0}
	l.nodes[1].spec.DRBD.Reconnect, l.nodes[2].spec.DRBD.Reconnect = []int{2}, []int{1}
	l.settle()
	if d := l.diagnose(); !d.Healthy {
		t.Errorf("still unhealthy: %+v", d.Findings)
	}
	if got := l.nodes[1].m.ReadContent(testDevice, simhost.KeyUserData); got != "from-n1" {
		t.Errorf("the split-brain victim has data %q", got)
	}
}

// TestDoctorReadsMetadata checks that a node on which the resource is down reports its generation identifiers
// from the on-disk metadata.
func TestDoctorReadsMetadata(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	l.nodes[1].mustRun("drbdsetup", "down", "web")
	in, err := drbdlayer.Inspect(context.Background(), l.nodes[1].m.Observer(), &l.nodes[1].spec)
	hasGeneration := len(in.Volumes) == 1 && len(in.Volumes[0].Generations) == 1 && in.Volumes[0].Problem == ""
	if err != nil || in.Running || !hasGeneration {
		t.Fatalf("Inspect = %+v, %v", in, err)
	}
	if g := in.Volumes[0].Generations[0]; g.Peer != "node-n1" || !strings.HasPrefix(g.Current, testRandomUUID[:15]) {
		t.Errorf("generation %+v", g)
	}
	if d := l.diagnose(); firstFinding(d) != v1.DoctorDown+" node-n2" {
		t.Errorf("unexpected diagnosis %+v", d)
	}
}

// TestInspectFails checks that Inspect returns an error, and never an empty result, if the tools cannot be
// run.
func TestInspectFails(t *testing.T) {
	l := newSimCluster(t, 2, 2, true)
	l.settle()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if in, err := drbdlayer.Inspect(ctx, l.nodes[0].process, &l.nodes[0].spec); !errors.Is(err, context.Canceled) {
		t.Errorf("Inspect = %+v, %v, want context.Canceled", in, err)
	}
}
