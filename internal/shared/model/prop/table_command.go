package prop

const fixedTimeouts = "It has no effect: the timeouts of external commands are not configurable."

// commandTable returns the timeouts for external commands on nodes.
func commandTable() []Property {
	return []Property{
		{Key: "ExtCmd/WaitTimeout", Constraint: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:     "Timeout for an external command",
			NoEffect: fixedTimeouts},
		{Key: "ExtCmd/TermTimeout", Constraint: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:     "How long a command may take to exit after it was asked to terminate",
			NoEffect: fixedTimeouts},
		{Key: "ExtCmd/KillTimeout", Constraint: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:     "How long a command may take to exit after it was killed",
			NoEffect: fixedTimeouts},
		{Key: "ExtCmd/IoStallTimeout", Constraint: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:     "How long a monitored command may perform no I/O before it is aborted",
			NoEffect: fixedTimeouts},
		{Key: "ExtCmd/IoPollInterval", Constraint: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:     "Interval at which the I/O of a monitored command is polled",
			NoEffect: fixedTimeouts},
		{Key: "ExtCmdWaitTimeout", Constraint: integer(), Unit: "milliseconds",
			in: ctrl, ReplacedBy: "ExtCmd/WaitTimeout",
			Help: "Former name of ExtCmd/WaitTimeout", NoEffect: fixedTimeouts},
	}
}
