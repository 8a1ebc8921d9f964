package lvm_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/lvm"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider/plantest"
)

// FuzzReports checks that arbitrary tool output causes no panic and that only a device with the correct UUID
// is ever changed.
func FuzzReports(f *testing.F) {
	f.Add(readTestdata(f, "vgs.json"), readTestdata(f, "lvs.json"), "r0_00000")
	f.Add(`{"report":[{"vg":[{"vg_name":"lab"}]}]}`,
		`{"report":[{"lv":[{"vg_name":"lab","lv_name":"a","lv_attr":"V"}]}]}`, "a")
	f.Fuzz(func(t *testing.T, vgs, lvs, name string) {
		h := &plantest.Host{
			T:         t,
			Responses: []plantest.Response{{Tool: "vgs", Stdout: vgs}, {Tool: "lvs", Stdout: lvs}},
		}
		p := lvm.New()
		obs, err := p.Scan(context.Background(), h, []provider.Pool{thickPool(), thinPool()})
		if err != nil {
			return
		}
		for _, pool := range []provider.Pool{thickPool(), thinPool()} {
			d, found := obs.Devices[pool.Name][name]
			if !found {
				continue
			}
			if d.SizeKiB < 0 || d.AllocatedKiB < 0 {
				t.Fatalf("negative size of %+v", d)
			}
			want := provider.Volume{Name: name, UUID: uuidA, SizeKiB: 1 << 40}
			for operation, plan := range map[string]func() ([]provider.Step, error){
				"plan":   func() ([]provider.Step, error) { return p.Plan(pool, obs.Pools[pool.Name], want, &d) },
				"delete": func() ([]provider.Step, error) { return p.PlanDelete(pool, want, &d) },
			} {
				if steps, err := plan(); d.UUID != uuidA && (err == nil || len(steps) > 0) {
					t.Fatalf("%s modifies the foreign device %+v: %v", operation, d, steps)
				}
			}
		}
	})
}

// FuzzBadValueAffectsItsOwnVolume sets one numeric field of one of two volumes to an arbitrary value and
// checks that the other volume is unaffected.
func FuzzBadValueAffectsItsOwnVolume(f *testing.F) {
	const tooLarge = "18446744073709551608"
	fields := []string{"lv_size", "data_percent", "metadata_percent", "chunk_size"}
	for i := range fields {
		f.Add(uint8(i), tooLarge)
	}
	vgs := readTestdata(f, "vgs.json")
	f.Fuzz(func(t *testing.T, field uint8, value string) {
		row := func(name string) map[string]string {
			return map[string]string{"vg_name": "lab", "lv_name": name, "lv_size": "4096"}
		}
		key, bad := fields[int(field)%len(fields)], row("bad")
		bad[key] = value
		lvs, _ := json.Marshal(map[string]any{"report": []any{map[string]any{"lv": []any{bad, row("good")}}}})
		h := &plantest.Host{
			T:         t,
			Responses: []plantest.Response{{Tool: "vgs", Stdout: vgs}, {Tool: "lvs", Stdout: string(lvs)}},
		}
		obs, err := lvm.New().Scan(t.Context(), h, []provider.Pool{thickPool()})
		devices := obs.Devices[thickPool().Name]
		goodIntact := devices["good"].SizeKiB == 4 && devices["good"].Err == nil
		if err != nil || obs.Pools[thickPool().Name].Err != nil || !goodIntact {
			t.Fatalf("other objects are affected: %+v, %v", obs, err)
		}
		d, listed := devices["bad"]
		if key == "lv_size" && value == tooLarge && d.Err == nil {
			t.Error("an unusable size is accepted")
		}
		if !listed || (key != "lv_size" && d.Err != nil) {
			t.Errorf("the volume is %+v, listed %v", d, listed)
		}
	})
}
