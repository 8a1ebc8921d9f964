package simhost

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Errors that injected faults cause. All of them leave the outcome of the operation unknown.
var (
	// ErrCrashed is returned by every call of a killed process.
	ErrCrashed = errors.New("sim: the process has crashed")
	// ErrPowerLoss is returned while the machine has no power.
	ErrPowerLoss = errors.New("sim: the machine has lost power")
	// ErrHung is returned for a command that timed out. It matches context.DeadlineExceeded.
	ErrHung = fmt.Errorf("sim: command timed out without progress: %w", context.DeadlineExceeded)
	// ErrUnknown is returned for a command whose result was lost.
	ErrUnknown = errors.New("sim: the command's outcome is unknown")
)

// Op is a kind of hostio.Host operation.
type Op string

// Host operations.
const (
	OpRun    Op = "run"
	OpRead   Op = "read"
	OpWrite  Op = "write"
	OpRemove Op = "remove"
	OpGlob   Op = "glob"
)

// Point is a point at which a fault can be injected: before or after one operation.
type Point struct {
	// Seq numbers the machine's operations, starting at 1.
	Seq  int
	Op   Op
	Cmd  hostio.Cmd
	Path string
	// After is set for the point after the operation.
	After bool
	// Modified is set after an operation that modified the machine.
	Modified bool
	// Err is the error of the operation. It is set only after the operation.
	Err error
}

// FaultKind is the type of a fault.
type FaultKind int

// Kinds of faults. Fail and DiskFull take effect only before an operation.
const (
	// NoFault injects no fault.
	NoFault FaultKind = iota
	// Fail makes a command exit with Fault.Exit, or makes a file operation fail.
	Fail
	// Hang returns ErrHung. The operation has taken effect if the fault is injected after it.
	Hang
	// UnknownOutcome returns ErrUnknown. The operation has taken effect if the fault is injected after it.
	UnknownOutcome
	// Crash kills every process.
	Crash
	// PowerLoss cuts the machine's power and discards Fault.LostChanges unsynced changes.
	PowerLoss
	// DiskFull makes every file system and storage pool appear full during the operation.
	DiskFull
)

// Fault is a fault to inject.
type Fault struct {
	Kind   FaultKind
	Exit   int
	Stderr string
	// LostChanges is the number of unsynced changes that a power loss discards; -1 discards all.
	LostChanges int
}

// Faults decides which faults to inject. It is called before and after each operation with the machine's lock
// held, so it must not call the machine.
type Faults interface {
	At(p Point) Fault
}

// NoFaults injects no faults.
type NoFaults struct{}

// At implements Faults.
func (NoFaults) At(Point) Fault { return Fault{} }

// FaultFunc adapts a function to the Faults interface.
type FaultFunc func(p Point) Fault

// At calls f.
func (f FaultFunc) At(p Point) Fault { return f(p) }

// AfterChange injects f once, right after the nth modifying operation from now, counting from 1. If n is 0,
// it injects f before the first operation.
func AfterChange(n int, f Fault) Faults {
	seen, injected := 0, false
	return FaultFunc(func(p Point) Fault {
		if p.After && p.Modified {
			seen++
		}
		due := seen >= n && (n <= 0 || p.After)
		if injected || !due {
			return Fault{}
		}
		injected = true
		return f
	})
}

// FaultRates holds the probability (0 to 1) of each kind of fault per operation.
type FaultRates struct {
	Fail, Hang, UnknownOutcome, Crash, PowerLoss, DiskFull float64
}

// RandomFaults injects random faults. The same seed and operations yield the same faults.
func RandomFaults(seed uint64, r FaultRates) Faults {
	rnd := rand.New(rand.NewPCG(seed, seed^0x9e3779b97f4a7c15))
	return FaultFunc(func(p Point) Fault {
		x := rnd.Float64() * 2 // At is called twice per operation
		lost := rnd.IntN(4) - 1
		for _, c := range []struct {
			rate       float64
			fault      Fault
			beforeOnly bool // only injected before an operation, so its rate is doubled
		}{
			{r.Fail, Fault{Kind: Fail, Exit: 5, Stderr: "simulated failure"}, true},
			{r.DiskFull, Fault{Kind: DiskFull}, true},
			{r.Hang, Fault{Kind: Hang}, false},
			{r.UnknownOutcome, Fault{Kind: UnknownOutcome}, false},
			{r.Crash, Fault{Kind: Crash}, false},
			{r.PowerLoss, Fault{Kind: PowerLoss, LostChanges: lost}, false},
		} {
			rate := c.rate
			if c.beforeOnly {
				rate *= 2
			}
			if c.beforeOnly && p.After {
				continue
			}
			if x < rate {
				return c.fault
			}
			x -= rate
		}
		return Fault{}
	})
}

// exitFault is the error that passes a simulated exit code from Process.operate to Process.Run.
type exitFault struct{ result hostio.Result }

func (e *exitFault) Error() string { return "sim: simulated exit" }

// inject applies a fault. done is true if the operation ends here.
func (m *Machine) inject(f Fault, p Point) (done bool, err error) {
	switch f.Kind {
	case NoFault, DiskFull:
		return false, nil
	case Fail:
		if p.After {
			return false, nil
		}
		if p.Op != OpRun {
			return true, fmt.Errorf("%s %s: sim: simulated input/output error", p.Op, p.Path)
		}
		return true, &exitFault{result: fail(max(f.Exit, 1), "%s", f.Stderr)}
	case Hang:
		return true, ErrHung
	case UnknownOutcome:
		return true, ErrUnknown
	case Crash:
		m.processGen++
		m.wakeStreams()
		return true, ErrCrashed
	case PowerLoss:
		m.powerOff(f.LostChanges)
		return true, ErrPowerLoss
	}
	panic(fmt.Sprintf("sim: fault of unknown kind %d", f.Kind))
}
