// Command bench measures Holdfast's speed and memory use, and prints the median of several runs next to each
// target.
//
// Targets for a single process are measured on the real binaries. Targets for large clusters are measured on
// an in-process cluster: the controller, its database and 100 satellites with simulated hosts share one
// process, so a spawn's cost includes the work of all of them.
package main

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"time"

	ctrlserver "github.com/holdfast-storage/holdfast/internal/controller/server"
)

// row is a target with its measured value.
type row struct {
	what   string
	target string
	value  string
	ok     bool
}

type bench struct {
	bin  string
	runs int
	rows []row
}

func (b *bench) add(what, target, value string, ok bool) {
	b.rows = append(b.rows, row{what, target, value, ok})
	mark := "ok  "
	if !ok {
		mark = "MISS"
	}
	fmt.Printf("%s  %-62s %-22s %s\n", mark, what, target, value)
}

func median(d []time.Duration) time.Duration {
	s := slices.Clone(d)
	slices.Sort(s)
	return s[len(s)/2]
}

func percentile(d []time.Duration, p float64) time.Duration {
	s := slices.Clone(d)
	slices.Sort(s)
	return s[min(len(s)-1, int(float64(len(s))*p))]
}

// exitOnFailure stands in for testing.T in the test helpers. It prints a failure and exits.
type exitOnFailure struct{}

func (exitOnFailure) Helper() {}
func (exitOnFailure) Fatalf(format string, args ...any) {
	fmt.Fprintf(os.Stderr, format+"\n", args...)
	os.Exit(1)
}

func main() {
	b := &bench{}
	only := ""
	flag.StringVar(&b.bin, "bin", "bin", "directory of the binaries")
	flag.IntVar(&b.runs, "runs", 5, "number of runs of each measurement; the median is reported")
	flag.StringVar(&only, "only", "",
		"run one measurement: start, growth, closed, paced, stored, replicated, view, restart, cli, idle, quiet")
	var profiling profiles
	flag.StringVar(&profiling.cpu, "cpuprofile", "", "write a CPU profile of the measurements to a file")
	flag.StringVar(&profiling.memory, "memprofile", "", "write an allocation profile of the measurements to a file")
	flag.StringVar(&profiling.trace, "trace", "", "write an execution trace of the measurements to a file")
	flag.Parse()
	defer profiling.start()()
	// Use the controller's garbage collector settings.
	ctrlserver.TuneGC()
	fmt.Printf("%d processors, shared by the controller and all simulated nodes; medians of %d runs\n",
		runtime.GOMAXPROCS(0), b.runs)
	fmt.Printf("%-4s  %-62s %-22s %s\n", "", "measurement", "target", "median")
	for _, m := range []struct {
		name string
		run  func()
	}{{"start", b.start}, {"growth", b.growth}, {"closed", b.closedLoop}, {"paced", b.pacedLoop},
		{"stored", b.commitOnly},
		{"replicated", b.measureDRBDOperations}, {"view", b.view}, {"restart", b.restart}, {"cli", b.cli},
		{"idle", b.idle}, {"quiet", b.idleController}} {
		if only == "" || only == m.name {
			m.run()
		}
	}
	missed := 0
	for _, r := range b.rows {
		if !r.ok {
			missed++
		}
	}
	fmt.Printf("%d measurements, %d targets missed\n", len(b.rows), missed)
}
