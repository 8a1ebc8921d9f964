package prop

import "github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"

// handler returns a rule for a handler command line, which the satellite's own configuration must also allow.
// See toolopt.Handler.
func handler() Rule {
	r := text()
	r.description = "the absolute path of an executable, followed by plain arguments; " +
		"an executable that is not part of drbd-utils must be listed as a handler in each node's linstor_satellite.toml"
	r.validate = func(line string) error {
		if line == "" {
			return nil
		}
		_, err := toolopt.Handler(line)
		return err
	}
	return r
}

// drbdHandlerTable returns the handlers that DRBD runs on events.
func drbdHandlerTable() []Property {
	const ns, in = "DrbdOptions/Handlers/", ctrl | def
	return []Property{
		{Key: ns + "after-resync-target", Rule: handler(), in: in,
			Help: "Command to run on the target after a resync"},
		{Key: ns + "before-resync-source", Rule: handler(), in: in,
			Help: "Command to run on the source before a resync"},
		{Key: ns + "before-resync-target", Rule: handler(), in: in,
			Help: "Command to run on the target before a resync"},
		{Key: ns + "fence-peer", Rule: handler(), in: in,
			Help: "Command that fences an unreachable peer"},
		{Key: ns + "initial-split-brain", Rule: handler(), in: in,
			Help: "Command to run when a split brain is detected, before it is resolved"},
		{Key: ns + "local-io-error", Rule: handler(), in: in,
			Help: "Command to run when the backing disk fails"},
		{Key: ns + "out-of-sync", Rule: handler(), in: in,
			Help: "Command to run when online verification finds differences"},
		{Key: ns + "pri-lost", Rule: handler(), in: in,
			Help: "Command to run when a Primary should give up its role"},
		{Key: ns + "pri-lost-after-sb", Rule: handler(), in: in,
			Help: "Command to run on a Primary whose data is to be discarded after a split brain"},
		{Key: ns + "pri-on-incon-degr", Rule: handler(), in: in,
			Help: "Command to run on a disconnected Primary whose data is inconsistent"},
		{Key: ns + "quorum-lost", Rule: handler(), in: in,
			Help: "Command to run when quorum is lost"},
		{Key: ns + "split-brain", Rule: handler(), in: in,
			Help: "Command to run when a split brain cannot be resolved"},
		{Key: ns + "unfence-peer", Rule: handler(), in: in,
			Help: "Command that unfences a peer"},
	}
}
