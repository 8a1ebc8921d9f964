package simhost

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Process is a process on the machine. After a crash, all its calls fail with ErrCrashed, so code that was
// killed can no longer have any effect.
type Process struct {
	m   *Machine
	gen int
	// observer is set for a process that inspects the machine from outside and is exempt from faults.
	observer bool
}

var _ hostio.Host = (*Process)(nil)

// Process starts a new process, and boots the machine if it has no power.
func (m *Machine) Process() *Process {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.poweredOff = false
	return &Process{m: m, gen: m.processGen}
}

// Observer returns a process with which a test can run the machine's tools in any state. Its operations are
// neither subject to faults nor counted.
func (m *Machine) Observer() *Process { return &Process{m: m, observer: true} }

// Restart makes the machine itself usable as a Host again after a crash or a
// power loss.
func (m *Machine) Restart() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.poweredOff = false
	m.defaultProc.gen = m.processGen
}

// Crash kills every process at once.
func (m *Machine) Crash() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.processGen++
	m.wakeStreams()
}

// PowerLoss cuts the power. lostChanges is the number of the latest unsynced file changes that are discarded;
// -1 discards all.
func (m *Machine) PowerLoss(lostChanges int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.powerOff(lostChanges)
}

func (m *Machine) powerOff(lostChanges int) {
	m.processGen++
	m.poweredOff = true
	m.wakeStreams()
	for _, l := range m.loops {
		m.dropLoop(l)
	}
	clear(m.mounts)
	m.foreign = slices.DeleteFunc(m.foreign, func(p foreignObject) bool { return p.volatile })
	for _, d := range m.devices {
		clear(d.holders)
	}
	m.files.loseUnsynced(lostChanges)
	for _, hook := range m.powerLossHooks {
		hook()
	}
}

// Alive reports whether the process is still running.
func (p *Process) Alive() (alive bool) {
	p.m.withLock(func() { alive = p.checkAlive() == nil })
	return alive
}

func (p *Process) checkAlive() error {
	switch {
	case p.observer:
		return nil
	case p.m.poweredOff:
		return ErrPowerLoss
	case p.gen != p.m.processGen:
		return ErrCrashed
	}
	return nil
}

// operate runs one operation and injects the faults before and after it.
func (p *Process) operate(ctx context.Context, pt Point, do func() error) error {
	m := p.m
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.observer {
		return do()
	}
	if err := p.checkAlive(); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	m.operationCount++
	pt.Seq, m.modified = m.operationCount, false
	before := m.faults.At(pt)
	if done, err := m.inject(before, pt); done {
		return err
	}
	m.diskFull = before.Kind == DiskFull
	m.files.full = m.diskFull
	err := do()
	m.diskFull, m.files.full = false, false
	pt.After, pt.Modified, pt.Err = true, m.modified, err
	if done, ferr := m.inject(m.faults.At(pt), pt); done {
		return ferr
	}
	return err
}

// Run runs one command.
func (p *Process) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	var res hostio.Result
	pt := Point{Op: OpRun, Cmd: c}
	err := p.operate(ctx, pt, func() error {
		tool, found := p.m.tools[c.Argv[0]]
		if !found {
			return fmt.Errorf("run %s: executable not found: %w", c.Argv[0], fs.ErrNotExist)
		}
		res = tool(p.m, c)
		p.m.record(c, res)
		return nil
	})
	if f, isExit := errors.AsType[*exitFault](err); isExit {
		p.m.withLock(func() { p.m.modified = false; p.m.record(c, f.result) })
		return f.result, nil
	}
	if err != nil {
		return hostio.Result{}, err
	}
	return res, nil
}

// ReadFile reads a file.
func (p *Process) ReadFile(ctx context.Context, path string) ([]byte, error) {
	var data []byte
	err := p.operate(ctx, Point{Op: OpRead, Path: path}, func() (err error) {
		data, err = p.m.readFile(path)
		return err
	})
	return data, err
}

// WriteFile writes a file, durably.
func (p *Process) WriteFile(ctx context.Context, f hostio.File) error {
	return p.operate(ctx, Point{Op: OpWrite, Path: f.Path}, func() error { return p.m.writeFile(f) })
}

// Remove removes a file, durably.
func (p *Process) Remove(ctx context.Context, path string) error {
	return p.operate(ctx, Point{Op: OpRemove, Path: path}, func() error { return p.m.removeFile(path) })
}

// Glob returns the matching paths.
func (p *Process) Glob(ctx context.Context, pattern string) ([]string, error) {
	var out []string
	err := p.operate(ctx, Point{Op: OpGlob, Path: pattern}, func() (err error) {
		out, err = p.m.glob(pattern)
		return err
	})
	return out, err
}

// The following methods implement hostio.Host for the machine's default process.

// Run runs one command as the machine's default process.
func (m *Machine) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	return m.defaultProcess().Run(ctx, c)
}

// ReadFile reads a file as the machine's default process.
func (m *Machine) ReadFile(ctx context.Context, path string) ([]byte, error) {
	return m.defaultProcess().ReadFile(ctx, path)
}

// WriteFile writes a file as the machine's default process.
func (m *Machine) WriteFile(ctx context.Context, f hostio.File) error {
	return m.defaultProcess().WriteFile(ctx, f)
}

// Remove removes a file as the machine's default process.
func (m *Machine) Remove(ctx context.Context, path string) error {
	return m.defaultProcess().Remove(ctx, path)
}

// Glob returns the matching paths as the machine's default process.
func (m *Machine) Glob(ctx context.Context, pattern string) ([]string, error) {
	return m.defaultProcess().Glob(ctx, pattern)
}

func (m *Machine) defaultProcess() *Process {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.defaultProc
	return &p
}
