package simhost

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Tool models one command. It runs with the machine's lock held.
type Tool func(m *Machine, c hostio.Cmd) hostio.Result

// Machine is a simulated host. When it is used as a hostio.Host, it acts as its own default process. See
// Process for additional processes.
type Machine struct {
	mu           *sync.Mutex // shared with the network after joining one
	name         string
	tools        map[string]Tool
	files        *tree
	devices      map[string]*Device
	aliases      map[string]string
	loops        map[int]*loop
	mounts       map[string]string // device path → mount point
	nextDMNumber int               // next device-mapper number

	faults         Faults
	diskFull       bool // a DiskFull fault is in effect for the current operation
	records        []Record
	noRecording    bool // commands are not recorded
	operationCount int
	modified       bool

	defaultProc    Process
	processGen     int // incremented by every crash and power loss, which kills the processes with a lower value
	poweredOff     bool
	powerLossHooks []func()
	foreign        []foreignObject
	// streamTools holds the tools whose output can be streamed, and streams holds the active streams.
	streamTools map[string]StreamTool
	streams     []*outputStream
	// onZeroed, if not nil, is called with the range of a device that was overwritten with zeros.
	onZeroed func(d *Device, fromKiB, toKiB int64)
}

var _ hostio.Host = (*Machine)(nil)

// NewMachine returns a machine with a root file system (ext4, 64 GiB, no reflinks) and the base tools.
func NewMachine(name string) *Machine {
	m := &Machine{
		mu:          &sync.Mutex{},
		name:        name,
		tools:       map[string]Tool{},
		files:       newTree(),
		devices:     map[string]*Device{},
		aliases:     map[string]string{},
		loops:       map[int]*loop{},
		mounts:      map[string]string{},
		faults:      NoFaults{},
		streamTools: map[string]StreamTool{},
	}
	m.defaultProc.m = m
	m.files.mount("/", FileSystem{Type: "ext4", CapacityBytes: 64 << 30})
	for _, dir := range []string{"/dev", "/etc", "/tmp", "/var/lib", "/run"} {
		m.files.mkdirAll(dir)
	}
	for _, table := range []map[string]Tool{coreTools(), findTools(), loopTools(), blockTools(), mkfsTools(),
		userTools()} {
		for name, t := range table {
			m.Register(name, t)
		}
	}
	return m
}

// Name returns the machine's host name.
func (m *Machine) Name() string { return m.name }

// Register installs a tool, replacing any tool with the same name.
func (m *Machine) Register(name string, t Tool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.tools[name] = t
}

// Uninstall removes a tool, as if its package were not installed.
func (m *Machine) Uninstall(name string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.tools, name)
}

// Tools returns the sorted names of the installed tools.
func (m *Machine) Tools() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.tools))
}

// SetFaults sets the faults to inject from now on; nil disables fault injection.
func (m *Machine) SetFaults(f Faults) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if f == nil {
		f = NoFaults{}
	}
	m.faults = f
}

// OnPowerLoss registers a hook that discards a tool family's volatile state on power loss. The hook runs with
// the lock held.
func (m *Machine) OnPowerLoss(hook func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.powerLossHooks = append(m.powerLossHooks, hook)
}

// withLock runs f with the machine's lock held. Exported test helpers use it to access unexported state.
func (m *Machine) withLock(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

// noteChange records that the current operation has modified the machine.
func (m *Machine) noteChange() { m.modified = true }

// nextDM returns the kernel name for a new device-mapper device.
func (m *Machine) nextDM() string {
	m.nextDMNumber++
	return fmt.Sprintf("dm-%d", m.nextDMNumber-1)
}

// The following functions build the results of tools.

func ok(format string, args ...any) hostio.Result {
	if len(args) == 0 {
		return hostio.Result{Stdout: []byte(format)}
	}
	return hostio.Result{Stdout: fmt.Appendf(nil, format, args...)}
}

func fail(code int, format string, args ...any) hostio.Result {
	return hostio.Result{ExitCode: code, Stderr: fmt.Appendf(nil, format+"\n", args...)}
}

// notModeled returns the usage error (exit code 64) for a command line that the tool's model does not
// support. unsupported describes the offending part.
func notModeled(c hostio.Cmd, unsupported string) hostio.Result {
	return fail(64, "%s: sim: not modeled: %s (in: %s)", c.Argv[0], unsupported, c)
}
