package prop

// Keys of the limits for commands that make no progress.
const (
	KeyCommandTimeout      = "ExtCmd/WaitTimeout"
	KeyCommandStallTimeout = "ExtCmd/IoStallTimeout"
)

const fixedTimeouts = "It has no effect: a stalled command is ended within seconds, and its step is then repeated. " +
	"Use " + KeyCommandStallTimeout + " for slow storage."

// commandTable returns the timeouts for external commands on nodes.
func commandTable() []Property {
	return []Property{
		{Key: KeyCommandTimeout, Constraint: integer(), Unit: "milliseconds", in: ctrl | node,
			Help: "The same as " + KeyCommandStallTimeout + "; the longer of the two applies"},
		{Key: "ExtCmd/TermTimeout", Constraint: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:     "How long a command may take to exit after it was asked to terminate",
			NoEffect: fixedTimeouts},
		{Key: "ExtCmd/KillTimeout", Constraint: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:     "How long a command may take to exit after it was killed",
			NoEffect: fixedTimeouts},
		{Key: KeyCommandStallTimeout, Constraint: integer(), Unit: "milliseconds", in: ctrl | node,
			Help: "How long a command may make no progress before it is aborted; " +
				"45 seconds by default, and at least 10"},
		{Key: "ExtCmd/IoPollInterval", Constraint: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:     "Interval at which the I/O of a monitored command is polled",
			NoEffect: fixedTimeouts},
		{Key: "ExtCmdWaitTimeout", Constraint: integer(), Unit: "milliseconds",
			in: ctrl, ReplacedBy: "ExtCmd/WaitTimeout",
			Help: "Former name of ExtCmd/WaitTimeout"},
	}
}
