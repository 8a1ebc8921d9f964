package main

import (
	"io"
	"os"
	"runtime"
	"runtime/pprof"
	"runtime/trace"
)

// profiles holds the output paths of the profiles. An empty path disables that profile.
type profiles struct{ cpu, memory, trace string }

// start starts profiling and returns a function that stops it.
func (p profiles) start() (stop func()) {
	var ends []func()
	begin := func(name string, f func(io.Writer) error, end func()) {
		if name == "" {
			return
		}
		file, err := os.Create(name)
		if err == nil {
			err = f(file)
		}
		if err != nil {
			exitOnFailure{}.Fatalf("start profiling: %v", err)
		}
		ends = append(ends, func() { end(); _ = file.Close() })
	}
	begin(p.cpu, pprof.StartCPUProfile, pprof.StopCPUProfile)
	begin(p.trace, trace.Start, trace.Stop)
	if p.memory != "" {
		runtime.MemProfileRate = 64 << 10
		var out io.Writer
		begin(p.memory, func(w io.Writer) error { out = w; return nil }, func() {
			if err := pprof.Lookup("allocs").WriteTo(out, 0); err != nil {
				exitOnFailure{}.Fatalf("write the allocation profile: %v", err)
			}
		})
	}
	return func() {
		for _, end := range ends {
			end()
		}
	}
}
