package drbd_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

func applyEvents(t testing.TB, text string) *drbdlayer.Tree {
	t.Helper()
	tree := drbdlayer.NewTree()
	for line := range strings.Lines(text) {
		if _, err := tree.Apply(line); err != nil {
			t.Fatal(err)
		}
	}
	return tree
}

// commonFields clears the fields that are not reported by both drbdsetup status and the event stream.
func commonFields(in map[string]drbdlayer.State) map[string]drbdlayer.State {
	for name, s := range in {
		s.NodeID, s.MayPromote, s.PromotionScore = -1, drbd.Unknown, 0
		for n, d := range s.Devices {
			d.BackingPath = ""
			s.Devices[n] = d
		}
		for id, l := range s.Connections {
			clear(l.Paths)
			s.Connections[id] = l
		}
		in[name] = s
	}
	return in
}

// TestEventsMatchStatus checks that both commands describe the same state.
func TestEventsMatchStatus(t *testing.T) {
	status, err := drbdlayer.ParseStatus(readRecorded(t, "status-verbose.json"))
	if err != nil {
		t.Fatal(err)
	}
	tree := applyEvents(t, string(readRecorded(t, "events2-now.txt")))
	if !tree.Complete {
		t.Error("the tree is not complete")
	}
	r1 := tree.Resources["r1"]
	promotable := r1.MayPromote == drbd.Yes && r1.PromotionScore == 10102
	if !promotable || r1.Devices[0].BackingPath != "/dev/lab/r1_00000" || len(r1.Connections[1].Paths) != 2 {
		t.Errorf("the fields that only the event stream reports are wrong: %+v", r1)
	}
	if diff := cmp.Diff(commonFields(status), commonFields(tree.Clone())); diff != "" {
		t.Error(diff)
	}
}

func TestStatusSamples(t *testing.T) {
	for name, check := range map[string]func(drbdlayer.State) bool{
		"status-healthy-primary.json": func(s drbdlayer.State) bool {
			return s.Role == drbd.RolePrimary && s.InUse() && !s.Suspended.Any()
		},
		"status-quorum-lost.json": func(s drbdlayer.State) bool {
			return s.Devices[0].Quorum == drbd.No && s.Connections[2].Volumes[0].OutOfSyncKiB == 10264
		},
		"status-suspended-quorum.json": func(s drbdlayer.State) bool { return s.Suspended.Quorum && s.Suspended.Any() },
		"status-resync.json": func(s drbdlayer.State) bool {
			return s.Connections[2].Volumes[0].DonePercent == 5.47 || s.Connections[0].Volumes[0].DonePercent == 5.47
		},
		"status-tiebreaker-diskless-view.json": func(s drbdlayer.State) bool {
			return s.Devices[0].Disk == drbd.DiskDiskless && s.Devices[0].Client == drbd.Yes
		},
		"status-one-peer-lost.json": func(s drbdlayer.State) bool { return s.NodeID == 1 },
	} {
		got, err := drbdlayer.ParseStatus(readRecorded(t, name))
		if err != nil || len(got) != 1 {
			t.Errorf("%s: %d resources, %v", name, len(got), err)
			continue
		}
		for _, s := range got {
			if !check(s) {
				t.Errorf("%s: %+v", name, s)
			}
		}
	}
}

func TestStatusNewerKeys(t *testing.T) {
	got, err := drbdlayer.ParseStatus([]byte(`[{"name":"r","node-id":3,"colour":"red","devices":[{"volume":0,"minor":7,"open":true}],
		"connections":[{"peer-node-id":1,"tls":false,"paths":[{"this_host":{"address":"::1","port":7000,"family":"ipv6"},
		"remote_host":{"address":"::2","port":7001,"family":"ipv6"},"established":true}]}]}]`))
	if err != nil {
		t.Fatal(err)
	}
	r := got["r"]
	if !r.InUse() || !r.Connections[1].Paths[drbdlayer.PathKey{Local: "ipv6:[::1]:7000", Peer: "ipv6:[::2]:7001"}] {
		t.Errorf("%+v", r)
	}
	for _, bad := range []string{"", "{", "[{}]", `[{"name":1}]`} {
		if _, err := drbdlayer.ParseStatus([]byte(bad)); err == nil {
			t.Errorf("%q was accepted, want an error", bad)
		}
	}
}

func TestEventsHistory(t *testing.T) {
	text := string(readRecorded(t, "events2-full.txt"))
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	tree := applyEvents(t, strings.Join(lines[:len(lines)-1], "\n"))
	before := tree.Clone()
	// The last line of the sample is truncated.
	if _, err := tree.Apply(lines[len(lines)-1]); err == nil {
		t.Error("a truncated line was accepted")
	}
	if diff := cmp.Diff(before, tree.Clone()); diff != "" {
		t.Errorf("a truncated line changed the tree: %s", diff)
	}
	if len(tree.Resources["r1"].Connections) != 0 || tree.Resources["r1"].Devices[0].Disk != drbd.DiskDiskless {
		t.Errorf("unexpected final state of r1: %+v", tree.Resources["r1"])
	}
	n1 := applyEvents(t, string(readRecorded(t, "events2-partition-n1.txt")))
	if len(n1.Resources) != 0 {
		t.Errorf("left over: %+v", n1.Resources)
	}
}

func TestEventsProgress(t *testing.T) {
	tree := applyEvents(t, `exists resource name:r role:Secondary suspended:user,quorum
exists device name:r volume:0 minor:9 disk:UpToDate shiny:yes
exists peer-device name:r peer-node-id:1 conn-name:b volume:0 replication:SyncTarget done:20.80 eta:nan
exists -
change peer-device name:r peer-node-id:1 volume:0
response helper name:r helper:x status:0
change widget name:r
`)
	r := tree.Resources["r"]
	suspended := r.Suspended.User && r.Suspended.Quorum
	if r.Connections[1].Volumes[0].DonePercent != 20.8 || !suspended || r.Connections[1].Name != "b" {
		t.Errorf("%+v", r)
	}
	for _, bad := range []string{"change", "change device name:r volume:x minor:1", "change device name:r minor:1",
		"change resource role:Primary",
		"destroy device name:r", "change path name:r peer-node-id:1",
		"exists device name:r volume:0 minor:1 size:much"} {
		if _, err := tree.Apply(bad); err == nil {
			t.Errorf("%q was accepted, want an error", bad)
		}
	}
	for _, line := range []string{"change peer-device name:r peer-node-id:1 volume:0 replication:Established",
		"destroy device name:r volume:0",
		"destroy connection name:r peer-node-id:1", "rename resource name:r new_name:s",
		"destroy device name:unknown volume:0"} {
		if _, err := tree.Apply(line); err != nil {
			t.Error(err)
		}
	}
	if s, ok := tree.Resources["s"]; !ok || len(s.Devices)+len(s.Connections) != 0 {
		t.Errorf("%+v", tree.Resources)
	}
}

func addSeedCorpus(f *testing.F, pattern string) {
	names, _ := filepath.Glob(filepath.Join(recordedDir, pattern))
	for _, n := range names {
		f.Add(string(readRecorded(f, filepath.Base(n))))
	}
}

func FuzzStatus(f *testing.F) {
	addSeedCorpus(f, "status-*.json")
	f.Add(`[{"name":"r"}]`)
	f.Fuzz(func(t *testing.T, text string) {
		got, err := drbdlayer.ParseStatus([]byte(text))
		if err != nil && len(got) > 0 {
			t.Error("got both an error and a state")
		}
	})
}

func FuzzEvents(f *testing.F) {
	addSeedCorpus(f, "events2-*.txt")
	f.Add("exists resource name:r role:Primary\nchange connection name:r peer-node-id:1 connection:Connected\n")
	f.Fuzz(func(t *testing.T, text string) {
		tree := drbdlayer.NewTree()
		for line := range strings.Lines(text) {
			before := tree.Clone()
			_, err := tree.Apply(line)
			if err != nil && !cmp.Equal(before, tree.Clone()) {
				t.Errorf("a malformed line changed the tree: %q", line)
			}
		}
		for name, s := range tree.Resources {
			if name == "" || s.Name != name {
				t.Errorf("resource %q is stored under the key %q", s.Name, name)
			}
		}
	})
}

func FuzzDumpMD(f *testing.F) {
	f.Add("version \"v09\";\nmax-peers 7;\nnode-id -1;\ncurrent-uuid 0x4;\ndevice-uuid 0x0;\npeer[0] {\n"+
		" bitmap-uuid 0x1;\n}\n", "", 0)
	f.Add("", "No valid meta data found", 1)
	f.Fuzz(func(t *testing.T, out, stderr string, code int) {
		m, err := drbdlayer.ParseDumpMD(out, stderr, code)
		if err != nil && m.Found {
			t.Error("got both an error and metadata")
		}
		if _, err := drbdlayer.ParseGI(out); err == nil && !strings.Contains(out, ":") {
			t.Error("parsed generation identifiers from input that has none")
		}
	})
}

func TestVersions(t *testing.T) {
	text := string(readRecorded(t, "versions.txt"))
	tools, err := drbdlayer.ParseAdmVersion(text)
	if err != nil || tools != debianTools {
		t.Errorf("tools %+v, %v", tools, err)
	}
	if v, err := drbdlayer.ParseProcDRBD(text); err != nil || v != debianTools.Kernel {
		t.Errorf("module %v, %v", v, err)
	}
}
