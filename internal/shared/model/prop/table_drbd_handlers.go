package prop

import "github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"

// handler returns a constraint for a handler command line, which the satellite's own configuration must also
// allow. See toolopt.ParseHandler.
func handler() Constraint {
	r := text()
	r.description = "the absolute path of an executable, followed by plain arguments; " +
		"an executable that is not part of drbd-utils must be listed as a handler in each node's linstor_satellite.toml"
	r.validate = func(line string) error {
		if line == "" {
			return nil
		}
		_, err := toolopt.ParseHandler(line)
		return err
	}
	return r
}

// drbdHandlerTable returns the handlers that DRBD runs on events.
func drbdHandlerTable() []Property {
	const ns, in = "DrbdOptions/Handlers/", ctrl | rscDefOrGroup
	return []Property{
		{Key: ns + "after-resync-target", Constraint: handler(), in: in,
			Help: "Command to run on the target after a resync"},
		{Key: ns + "before-resync-source", Constraint: handler(), in: in,
			Help: "Command to run on the source before a resync"},
		{Key: ns + "before-resync-target", Constraint: handler(), in: in,
			Help: "Command to run on the target before a resync"},
		{Key: ns + "fence-peer", Constraint: handler(), in: in,
			Help: "Command that fences an unreachable peer"},
		{Key: ns + "initial-split-brain", Constraint: handler(), in: in,
			Help: "Command to run when a split brain is detected, before it is resolved"},
		{Key: ns + "local-io-error", Constraint: handler(), in: in,
			Help: "Command to run when the backing disk fails"},
		{Key: ns + "out-of-sync", Constraint: handler(), in: in,
			Help: "Command to run when online verification finds differences"},
		{Key: ns + "pri-lost", Constraint: handler(), in: in,
			Help: "Command to run when a Primary should give up its role"},
		{Key: ns + "pri-lost-after-sb", Constraint: handler(), in: in,
			Help: "Command to run on a Primary whose data is to be discarded after a split brain"},
		{Key: ns + "pri-on-incon-degr", Constraint: handler(), in: in,
			Help: "Command to run on a disconnected Primary whose data is inconsistent"},
		{Key: ns + "quorum-lost", Constraint: handler(), in: in,
			Help: "Command to run when quorum is lost"},
		{Key: ns + "split-brain", Constraint: handler(), in: in,
			Help: "Command to run when a split brain cannot be resolved"},
		{Key: ns + "unfence-peer", Constraint: handler(), in: in,
			Help: "Command that unfences a peer"},
	}
}
