// Package wire defines the paths and bodies of the HTTP requests that the host sends to the agent in a lab
// VM.
//
// Both sides are built from the same source, so the protocol is not versioned. The package contains only
// types and constants.
package wire

// Port is the agent's TCP port on the management network, which only the host can reach.
const Port = 7700

// The agent's endpoints.
const (
	PathExec   = "/exec"   // POST Exec → Outcome
	PathDaemon = "/daemon" // POST Daemon → Started
	PathFile   = "/file"   // PUT and GET, query: path, mode (octal)
	PathClock  = "/clock"  // POST Clock
	PathShell  = "/shell"  // GET, upgraded to a terminal stream
)

// ShellProtocol is the Upgrade protocol name for PathShell.
const ShellProtocol = "lab-terminal"

// ProbeMarker is printed to the console by a VM that was booted only to test whether an accelerator works.
const ProbeMarker = "LAB-PROBE-REACHED-USER-SPACE"

// ProbeArgument is the kernel argument that requests a probe boot.
const ProbeArgument = "lab.probe"

// Exec is a command to run to completion, without a shell.
type Exec struct {
	Argv  []string
	Stdin []byte
	Env   []string
}

// Outcome is the result of a command. If the command could not be started, ExitCode is 127 and Stderr has the
// reason.
type Outcome struct {
	Stdout   []byte
	Stderr   []byte
	ExitCode int
}

// Daemon is a command to run in the background in its own session. Its output is appended to
// /var/log/lab/<Name>.log.
type Daemon struct {
	Name string
	Argv []string
	Env  []string
}

// Started identifies the process of a Daemon.
type Started struct{ PID int }

// Clock sets the VM's time and reseeds its random number generator. A VM that is restored from a saved state
// would otherwise have a stale clock and repeat its random identifiers.
type Clock struct {
	UnixNano int64
	Entropy  []byte
}
