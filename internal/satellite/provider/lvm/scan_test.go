package lvm_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
)

const (
	uuidA = "0c4ba6a1-b7bb-4a7b-9fd3-1f1c1a2b3c4d"
	uuidB = "11111111-b7bb-4a7b-9fd3-1f1c1a2b3c4d"
)

func thickPool(props ...string) provider.Pool {
	return provider.Pool{Name: "fat", Kind: v1.ProviderKindLvm, Backing: "lab", Props: propsFromPairs(props)}
}

func thinPool(props ...string) provider.Pool {
	return provider.Pool{Name: "slim", Kind: v1.ProviderKindLvmThin, Backing: "lab/pool", Props: propsFromPairs(props)}
}

func propsFromPairs(kv []string) map[string]string {
	m := map[string]string{}
	for p := range slices.Chunk(kv, 2) {
		m[p[0]] = p[1]
	}
	return m
}

func readTestdata(t testing.TB, name string) string {
	t.Helper()
	b, err := os.ReadFile("testdata/" + name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// recordedHost returns a host that replays the recorded output for the volume group "lab".
func recordedHost(t testing.TB) *plantest.Host {
	return &plantest.Host{T: t, Responses: []plantest.Response{
		{Tool: "vgs", Stdout: readTestdata(t, "vgs.json")}, {Tool: "lvs", Stdout: readTestdata(t, "lvs.json")},
	}}
}

// withDeviceNodes adds the paths of the recorded volumes to a host.
type withDeviceNodes struct{ *plantest.Host }

func (withDeviceNodes) Glob(_ context.Context, pattern string) (paths []string, _ error) {
	for _, name := range []string{"luks0", "r0_00000", "snap1", "fat_00000", "two_00000", "base_00000"} {
		paths = append(paths, strings.Replace(pattern, "*", name, 1))
	}
	return paths, nil
}

func scan(t testing.TB, h *plantest.Host, pools ...provider.Pool) provider.Observation {
	t.Helper()
	obs, err := lvm.New().Scan(context.Background(), withDeviceNodes{h}, pools)
	if err != nil {
		t.Fatal(err)
	}
	return obs
}

func TestScan(t *testing.T) {
	h := recordedHost(t)
	obs := scan(t, h, thickPool(), thinPool())
	got, err := json.MarshalIndent(obs, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	plantest.CheckGolden(t, "scan", strings.Join(h.Commands, "\n")+"\n"+string(got)+"\n")
}

func TestScanWithoutPoolsRunsNoCommands(t *testing.T) {
	h := &plantest.Host{T: t}
	scan(t, h)
	if len(h.Commands) != 0 {
		t.Errorf("ran %q, want no commands", h.Commands)
	}
}

func TestScanMissingGroup(t *testing.T) {
	h := recordedHost(t)
	h.Responses[0].Exit = 5
	h.Responses[0].Stderr = "  Volume group \"gone\" not found\n  Cannot process volume group gone\n"
	missing := provider.Pool{Name: "gone", Kind: v1.ProviderKindLvm, Backing: "gone"}
	obs := scan(t, h, thickPool(), missing)
	if obs.Pools["fat"].Err != nil {
		t.Errorf("the other pool is affected: %v", obs.Pools["fat"].Err)
	}
	var b strings.Builder
	plantest.WriteError(&b, obs.Pools["gone"].Err)
	plantest.CheckGolden(t, "scan-missing", b.String())
	if strings.Contains(h.Commands[1], "gone") {
		t.Errorf("lvs was run for the missing group: %s", h.Commands[1])
	}
}

// Possibly incomplete output must never look as if volumes had been deleted.
func TestScanUnknown(t *testing.T) {
	for name, change := range map[string]func(h *plantest.Host){
		"vgs not run":   func(h *plantest.Host) { h.Responses[0].Err = errors.New("timed out") },
		"vgs no report": func(h *plantest.Host) { h.Responses[0].Stdout = "" },
		"vgs truncated": func(h *plantest.Host) { h.Responses[0].Stdout = h.Responses[0].Stdout[:100] },
		"lvs not run":   func(h *plantest.Host) { h.Responses[1].Err = errors.New("timed out") },
		"lvs failed":    func(h *plantest.Host) { h.Responses[1].Exit = 5 },
		"lvs truncated": func(h *plantest.Host) { h.Responses[1].Stdout = h.Responses[1].Stdout[:300] },
		"lvs empty":     func(h *plantest.Host) { h.Responses[1].Stdout = `{"report":[]}` },
	} {
		h := recordedHost(t)
		change(h)
		if obs, err := lvm.New().Scan(context.Background(), h, []provider.Pool{thickPool()}); err == nil ||
			obs.Devices != nil {
			t.Errorf("%s: error %v, devices %v", name, err, obs.Devices)
		}
	}
}

func TestScanPoolErrors(t *testing.T) {
	const pool = `"lv_attr":"twi-aotz--"`
	var b strings.Builder
	for _, tc := range []struct{ name, file, old, new string }{
		{"missing PV", "vgs", `"vg_missing_pv_count":"0"`, `"vg_missing_pv_count":"1"`},
		{"partial", "vgs", `"wz--n-"`, `"wz-pn-"`},
		{"exported", "vgs", `"wz--n-"`, `"wzx-n-"`},
		{"read-only", "vgs", `"wz--n-"`, `"rz--n-"`},
		{"check needed", "lvs", `"lv_check_needed":""`, `"lv_check_needed":"check needed"`},
		{"failed", "lvs", pool, `"lv_attr":"twi-aotzF-"`},
		{"out of data", "lvs", pool, `"lv_attr":"twi-aotzD-"`},
		{"metadata read-only", "lvs", pool, `"lv_attr":"twi-aotzM-"`},
		{"partial pool", "lvs", pool, `"lv_attr":"twi-aotzp-"`},
		{"metadata full", "lvs", `"metadata_percent":"12.40"`, `"metadata_percent":"100.00"`},
		{"inactive", "lvs", `"metadata_percent":"12.40"`, `"metadata_percent":""`},
		{"no such pool", "lvs", `"lv_name":"pool"`, `"lv_name":"lake"`},
		{"not a thin pool", "lvs", `"segtype":"thin-pool"`, `"segtype":"linear"`},
	} {
		h := recordedHost(t)
		i := map[string]int{"vgs": 0, "lvs": 1}[tc.file]
		if !strings.Contains(h.Responses[i].Stdout, tc.old) {
			t.Fatalf("%s: the sample does not contain %s", tc.name, tc.old)
		}
		h.Responses[i].Stdout = strings.ReplaceAll(h.Responses[i].Stdout, tc.old, tc.new)
		err := scan(t, h, thinPool()).Pools["slim"].Err
		if err == nil {
			t.Errorf("%s: want an error", tc.name)
			continue
		}
		b.WriteString("== " + tc.name + "\n")
		plantest.WriteError(&b, err)
	}
	plantest.CheckGolden(t, "scan-faults", b.String())
}

func TestBadBacking(t *testing.T) {
	for _, p := range []provider.Pool{
		{Name: "p", Kind: v1.ProviderKindLvmThin, Backing: "lab"},
		{Name: "p", Kind: v1.ProviderKindLvmThin, Backing: "lab/../x"},
		{Name: "p", Kind: v1.ProviderKindLvm, Backing: "lab/pool"},
		{Name: "p", Kind: v1.ProviderKindLvm, Backing: ""},
		{Name: "p", Kind: v1.ProviderKindLvm, Backing: "--config"},
	} {
		if obs := scan(t, &plantest.Host{T: t}, p); obs.Pools["p"].Err == nil {
			t.Errorf("backing %q of %s was accepted", p.Backing, p.Kind)
		}
	}
}

// A healthy but inactive thin pool is activated before a volume is created in it.
func TestInactiveThinPool(t *testing.T) {
	h := recordedHost(t)
	h.Responses[1].Stdout = strings.NewReplacer(`"data_percent":"11.20"`, `"data_percent":""`,
		`"metadata_percent":"12.40"`, `"metadata_percent":""`).Replace(h.Responses[1].Stdout)
	state := scan(t, h, thinPool()).Pools["slim"]
	plantest.CheckGolden(t, "inactive-pool",
		plantest.FormatPlan(lvm.New().Plan(thinPool(), state, vol("new_00000", uuidA, 4096), nil)))
}

// TestReceiveIntoPoolThatDoesNotZero checks that the writer of a backup is given the pool's chunk size.
func TestReceiveIntoPoolThatDoesNotZero(t *testing.T) {
	for attr, unzeroed := range map[string]bool{"twi-aotz--": false, "twi-aot---": true} {
		h := recordedHost(t)
		h.Responses[1].Stdout = strings.ReplaceAll(h.Responses[1].Stdout, "twi-aotz--", attr)
		state := scan(t, h, thinPool()).Pools[thinPool().Name]
		access, err := lvm.New().PlanReceive(thinPool(), state, provider.Volume{
			UUID:    "11111111-2222-4333-8444-555555555555",
			Name:    "db_00000_back",
			SizeKiB: 4096,
		}, nil)
		if err != nil || (access.UnzeroedChunkBytes >= 64<<10) != unzeroed {
			t.Errorf("%s: chunks of %d bytes, %v", attr, access.UnzeroedChunkBytes, err)
		}
	}
}
