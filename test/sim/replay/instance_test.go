//go:build !race

package replay_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
)

// simModule is the simulation, compiled to WebAssembly and from there to native code.
type simModule struct {
	runtime wazero.Runtime
	module  wazero.CompiledModule
}

// result is the summary that an instance prints before it exits.
type result struct {
	Totals  map[string]int64 `json:"totals"`
	Digest  string           `json:"digest"`
	Reports []string         `json:"reports"`
}

// build compiles test/sim. The native code is cached between runs.
func build(ctx context.Context, dir string) (*simModule, error) {
	file := filepath.Join(dir, "sim.wasm")
	c := exec.CommandContext(ctx, cmp.Or(os.Getenv("GO"), "go"), "test", "-c", "-trimpath", "-vet=off", "-o", file,
		"../../sim")
	c.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "CGO_ENABLED=0", "GOFLAGS=", "GOGC=400")
	if out, err := c.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("cannot compile the simulation: %w\n%s", err, out)
	}
	code, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	cfg := wazero.NewRuntimeConfig()
	if home, err := os.UserCacheDir(); err == nil {
		dir := filepath.Join(home, "holdfast-sim")
		pruneCache(dir)
		if cache, err := wazero.NewCompilationCacheWithDir(dir); err == nil {
			cfg = cfg.WithCompilationCache(cache)
		}
	}
	p := &simModule{runtime: wazero.NewRuntimeWithConfig(ctx, cfg)}
	if _, err := wasi_snapshot_preview1.Instantiate(ctx, p.runtime); err != nil {
		return nil, fmt.Errorf("cannot instantiate WASI: %w", err)
	}
	ctx = experimental.WithCompilationWorkers(ctx, runtime.GOMAXPROCS(0))
	if p.module, err = p.runtime.CompileModule(ctx, code); err != nil {
		return nil, fmt.Errorf("cannot compile the simulation to native code: %w", err)
	}
	return p, nil
}

// maxCachedModules is the number of compiled simulations that are kept on disk. Each code change adds about
// 120 MB.
const maxCachedModules = 4

// pruneCache removes all but the most recently compiled simulations.
func pruneCache(dir string) {
	modTimes := map[string]time.Time{}
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		if info, err := d.Info(); err == nil {
			modTimes[path] = info.ModTime()
		}
		return nil
	})
	paths := slices.SortedFunc(maps.Keys(modTimes), func(a, b string) int { return modTimes[b].Compare(modTimes[a]) })
	for _, old := range paths[min(len(paths), maxCachedModules):] {
		_ = os.Remove(old)
	}
}

// run runs one instance. The instance has a single thread, its clock advances only when it is read, and all
// of its randomness derives from entropy, so the same arguments produce the same run. Garbage collection is
// disabled because it would perturb the schedule, and a run allocates little. Enabling logs may still change
// the run.
func (p *simModule) run(ctx context.Context, entropy uint64, args ...string) (result, string, error) {
	var out bytes.Buffer
	cfg := wazero.NewModuleConfig().WithName("").WithStdout(&out).WithStderr(&out).
		WithArgs(append([]string{"sim", "-test.run=^TestSim$", "-test.timeout=0", "-result"}, args...)...).
		WithRandSource(newRandomSource(entropy)).WithEnv("GOGC", "off")
	ctx = experimental.WithMemoryAllocator(ctx, experimental.MemoryAllocatorFunc(reserveMemory))
	m, err := p.runtime.InstantiateModule(ctx, p.module, cfg)
	if m != nil {
		defer m.Close(ctx)
	}
	text := out.String()
	for line := range strings.Lines(text) {
		if payload, found := strings.CutPrefix(line, "result: "); found {
			var r result
			if err := json.Unmarshal([]byte(payload), &r); err != nil {
				return result{}, text, fmt.Errorf("cannot parse the result: %w", err)
			}
			return r, text, nil
		}
	}
	return result{}, text, fmt.Errorf("the simulation ended without a result: %w", err)
}

func newRandomSource(entropy uint64) io.Reader {
	var key [32]byte
	for i := range 8 {
		key[i] = byte(entropy >> (8 * i))
	}
	return rand.NewChaCha8(key)
}
