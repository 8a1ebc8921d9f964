package prop

import "github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"

// handler is a command line that the satellites' own configuration allows; see
// toolopt.Handler.
func handler() Rule {
	r := text()
	r.words = "the absolute path of a program, with plain words after it; a program that does not come with drbd-utils " +
		"has to be listed as a handler in each node's linstor_satellite.toml"
	r.options = func(line string) error {
		if line == "" {
			return nil
		}
		_, err := toolopt.Handler(line)
		return err
	}
	return r
}

// drbdHandlerTable has the programs that DRBD runs at events.
func drbdHandlerTable() []Property {
	const ns, in = "DrbdOptions/Handlers/", ctrl | def
	return []Property{
		{Key: ns + "after-resync-target", Rule: handler(), in: in,
			Help: "Program run on the target when a resync is done"},
		{Key: ns + "before-resync-source", Rule: handler(), in: in,
			Help: "Program run on the source before a resync"},
		{Key: ns + "before-resync-target", Rule: handler(), in: in,
			Help: "Program run on the target before a resync"},
		{Key: ns + "fence-peer", Rule: handler(), in: in,
			Help: "Program that makes a vanished peer harmless"},
		{Key: ns + "initial-split-brain", Rule: handler(), in: in,
			Help: "Program run when a split brain is found, before it is resolved"},
		{Key: ns + "local-io-error", Rule: handler(), in: in,
			Help: "Program run when the backing disk fails"},
		{Key: ns + "out-of-sync", Rule: handler(), in: in,
			Help: "Program run when verification finds differences"},
		{Key: ns + "pri-lost", Rule: handler(), in: in,
			Help: "Program run when a primary should give way"},
		{Key: ns + "pri-lost-after-sb", Rule: handler(), in: in,
			Help: "Program run on a primary that loses its data after a split brain"},
		{Key: ns + "pri-on-incon-degr", Rule: handler(), in: in,
			Help: "Program run on a primary whose data is inconsistent while it is alone"},
		{Key: ns + "quorum-lost", Rule: handler(), in: in,
			Help: "Program run when quorum is lost"},
		{Key: ns + "split-brain", Rule: handler(), in: in,
			Help: "Program run when a split brain cannot be resolved"},
		{Key: ns + "unfence-peer", Rule: handler(), in: in,
			Help: "Program that undoes fencing"},
	}
}
