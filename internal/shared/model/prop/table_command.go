package prop

const fixedTimeouts = "It has no effect: the timeouts of external commands are not configurable."

// commandTable returns the timeouts for external commands on nodes.
func commandTable() []Property {
	return []Property{
		{Key: "ExtCmd/WaitTimeout", Rule: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:       "Timeout for an external command",
			Deprecated: fixedTimeouts},
		{Key: "ExtCmd/TermTimeout", Rule: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:       "How long a command may take to exit after it was asked to terminate",
			Deprecated: fixedTimeouts},
		{Key: "ExtCmd/KillTimeout", Rule: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:       "How long a command may take to exit after it was killed",
			Deprecated: fixedTimeouts},
		{Key: "ExtCmd/IoStallTimeout", Rule: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:       "How long a monitored command may perform no I/O before it is aborted",
			Deprecated: fixedTimeouts},
		{Key: "ExtCmd/IoPollInterval", Rule: integer(), Unit: "milliseconds", in: ctrl | node,
			Help:       "Interval at which the I/O of a monitored command is polled",
			Deprecated: fixedTimeouts},
		{Key: "ExtCmdWaitTimeout", Rule: integer(), Unit: "milliseconds", in: ctrl, ReplacedBy: "ExtCmd/WaitTimeout",
			Help: "Former name of ExtCmd/WaitTimeout", Deprecated: fixedTimeouts},
	}
}
