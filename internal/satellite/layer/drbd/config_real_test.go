package drbd_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pgregory.net/rapid"

	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
)

// TestConfigReal checks that the installed drbdadm accepts the rendered resource files.
func TestConfigReal(t *testing.T) {
	tools := realTools(t)
	for _, c := range configCases() {
		t.Run(c.name, func(t *testing.T) {
			node, _ := c.res.LocalUname()
			t.Setenv("__DRBD_NODE__", node)
			checkAccepted(t, t.TempDir(), renderConfig(t, c.res, tools), c.res)
			if tools.Utils.AtLeast(c.tools.Utils) {
				checkAccepted(t, t.TempDir(), renderConfig(t, c.res, c.tools), c.res)
			}
		})
	}
}

// checkAccepted checks that drbdadm parses the file and would run the expected commands.
func checkAccepted(t testing.TB, dir string, f drbdlayer.File, r drbdlayer.Resource) string {
	t.Helper()
	out, problem := admDryRun(t, dir, f, r)
	if problem != "" {
		t.Fatalf("%s\n%s", problem, f.Text)
	}
	return out
}

func admDryRun(t testing.TB, dir string, f drbdlayer.File, r drbdlayer.Resource) (out, problem string) {
	path := filepath.Join(dir, "x.res")
	if err := os.WriteFile(path, f.Text, 0o600); err != nil {
		t.Fatal(err)
	}
	node, id := r.LocalUname()
	cmd := []string{"env", "__DRBD_NODE__=" + node, "drbdadm", "-c", path}
	if _, stderr, code := runTool(t, append(cmd, "dump", r.FullName())...); code != 0 {
		return "", fmt.Sprintf("dump exited with %d: %s", code, stderr)
	}
	out, stderr, code := runTool(t, append(cmd, "-d", "adjust", r.FullName())...)
	if code != 0 {
		return "", fmt.Sprintf("adjust exited with %d: %s", code, stderr)
	}
	if want := fmt.Sprintf("new-resource %s %d", r.FullName(), id); !strings.Contains(out, want) {
		return "", fmt.Sprintf("adjust output is missing %s:\n%s", want, out)
	}
	disks, peers := r.ExpectedCounts()
	if got := strings.Count(out, "drbdsetup attach "); got != disks {
		return "", fmt.Sprintf("adjust attaches %d disks, want %d:\n%s", got, disks, out)
	}
	if got := strings.Count(out, "drbdsetup new-peer "); got != peers {
		return "", fmt.Sprintf("adjust creates %d peers, want %d:\n%s", got, peers, out)
	}
	return out, ""
}

func TestConfigRealRandomResources(t *testing.T) {
	tools := realTools(t)
	dir := t.TempDir()
	rapid.Check(t, func(rt *rapid.T) {
		r := anyResource(rt)
		f, err := drbdlayer.RenderConfig(&r, tools, drbdlayer.Header{Program: "holdfast"})
		if err != nil {
			rt.Fatal(err)
		}
		if _, problem := admDryRun(t, dir, f, r); problem != "" {
			rt.Fatalf("%s\n%s", problem, f.Text)
		}
	})
}

func anyResource(rt *rapid.T) drbdlayer.Resource {
	r := drbdlayer.Resource{
		Name: rapid.StringMatching(`[a-zA-Z_][a-zA-Z0-9_-]{1,47}`).Filter(func(s string) bool {
			return s != "all"
		}).Draw(rt, "name"),
		Suffix: rapid.SampledFrom([]string{"", ".a"}).Draw(rt, "suffix"),
		Secret: anyText(rt, "secret"),
	}
	if rapid.Bool().Draw(rt, "handler") {
		r.Handlers = []drbdlayer.Option{{Name: "fence-peer", Value: anyText(rt, "handler")}}
	}
	if rapid.Bool().Draw(rt, "options") {
		r.Options = []drbdlayer.Option{{
			Name:  "quorum",
			Value: rapid.SampledFrom([]string{"off", "majority", "all", "3"}).Draw(rt, "quorum"),
			Overrides: []drbdlayer.Override{{
				Value: rapid.String().Draw(rt, "hidden"),
				From:  rapid.String().Draw(rt, "from"),
			}},
		}}
	}
	diskless := 0
	for i := range rapid.IntRange(1, 8).Draw(rt, "nodes") {
		n := drbdlayer.Node{
			Name:     fmt.Sprintf("node%d", i),
			Uname:    fmt.Sprintf("h%d.example.com", i),
			NodeID:   31 - i*3,
			Diskless: i > 0 && rapid.Bool().Draw(rt, "diskless"),
			Endpoint: drbdlayer.Endpoint{Addr: netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}), Port: uint16(7000 + i)},
		}
		if n.Diskless {
			diskless++
		}
		r.Nodes = append(r.Nodes, n)
	}
	r.Local = r.Nodes[rapid.IntRange(0, len(r.Nodes)-1).Draw(rt, "local")].Name
	for i := range rapid.IntRange(1, 4).Draw(rt, "volumes") {
		v := drbdlayer.Volume{
			Number:      i * 7,
			Minor:       1000 + i,
			BackingPath: fmt.Sprintf("/dev/vg/%s_%05d", r.Name, i),
			SizeKiB:     rapid.SampledFrom([]int64{0, 1 << 20}).Draw(rt, "size"),
		}
		if rapid.Bool().Draw(rt, "external") {
			v.MetaPath = v.BackingPath + ".meta"
		}
		r.Volumes = append(r.Volumes, v)
	}
	return r
}

// anyText generates arbitrary user-supplied text that is short enough for drbdadm.
func anyText(rt *rapid.T, label string) string {
	return rapid.StringMatching(`[ -~äß€]{1,60}`).Draw(rt, label)
}

// TestResyncAfterReal checks that drbdadm applies resync-after if it reads the files of both resources, and
// drops the option if it cannot find the other resource. ADR 6 depends on this behavior.
func TestResyncAfterReal(t *testing.T) {
	tools := realTools(t)
	dir := t.TempDir()
	first, second := threeNodes(), threeNodes()
	second.Name = "later"
	second.Volumes[0].Minor, second.Volumes[0].BackingPath = 1001, "/dev/vg/later_00000"
	for i := range second.Nodes {
		second.Nodes[i].Endpoint.Port += 100
	}
	second.Disk = []drbdlayer.Option{{Name: "resync-after", Value: first.FullName() + "/0"}}
	node, _ := first.LocalUname()
	adjust := func(files ...drbdlayer.File) (string, int) {
		t.Helper()
		var text []byte
		for _, f := range files {
			text = append(text, f.Text...)
		}
		path := filepath.Join(dir, "all.conf")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
		out, _, code := runTool(t, "env", "__DRBD_NODE__="+node, "drbdadm", "-c", path, "-d", "adjust",
			second.FullName())
		return out, code
	}
	a, b := renderConfig(t, first, tools), renderConfig(t, second, tools)
	if out, code := adjust(a, b); code != 0 || !strings.Contains(out, "--resync-after=1000") {
		t.Errorf("with both files: exit code %d:\n%s", code, out)
	}
	second.Disk[0].Value = "gone/0"
	if out, code := adjust(a, renderConfig(t, second, tools)); code == 0 && strings.Contains(out, "--resync-after") {
		t.Errorf("with a reference to a deleted resource: drbdadm would run\n%s", out)
	}
	second.Disk[0].Value = first.FullName() + "/0"
	if out, code := adjust(renderConfig(t, second, tools)); code == 0 && strings.Contains(out, "--resync-after") {
		t.Errorf("with only the resource's own file: drbdadm would run\n%s", out)
	}
}
