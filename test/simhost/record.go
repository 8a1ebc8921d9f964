package simhost

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Record is a command that was run.
type Record struct {
	Argv []string
	// Modified is set if the command modified the machine. It is not set for read-only commands or for
	// commands that had nothing to do.
	Modified bool
	ExitCode int
}

// String returns the command line.
func (r Record) String() string { return hostio.Command(r.Argv...).String() }

// DisableRecording stops recording commands, which saves memory in tests that do not read the records.
func (m *Machine) DisableRecording() { m.withLock(func() { m.noRecording = true }) }

func (m *Machine) record(c hostio.Cmd, res hostio.Result) {
	if m.noRecording {
		return
	}
	m.records = append(m.records, Record{Argv: slices.Clone(c.Argv), Modified: m.modified, ExitCode: res.ExitCode})
}

// Commands returns all commands that have run to completion since the last ForgetCommands.
func (m *Machine) Commands() []Record {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.records)
}

// ForgetCommands clears the recorded commands.
func (m *Machine) ForgetCommands() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.records = nil
}

// Changes returns the recorded commands that modified the machine.
func (m *Machine) Changes() []Record {
	return slices.DeleteFunc(m.Commands(), func(r Record) bool { return !r.Modified })
}
