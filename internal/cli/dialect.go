package cli

import "strings"

// IsLinstor reports whether prog, which starts with the name of the binary, is one of LINSTOR's names. Under those
// names, the grammar, the output and the exit codes are those of LINSTOR's tools, on which scripts depend.
func IsLinstor(prog string) bool { return strings.HasPrefix(prog, "linstor") }

// IsLinstor reports whether the client was invoked under one of LINSTOR's names.
func (c *Call) IsLinstor() bool { return IsLinstor(c.App.Prog) }

// withoutNative returns the commands that exist under LINSTOR's names. A further verb would make abbreviations
// ambiguous that scripts use.
func withoutNative(list []*Command) (out []*Command) {
	for _, c := range list {
		if !c.Native {
			kept := *c
			kept.Sub = withoutNative(c.Sub)
			out = append(out, &kept)
		}
	}
	return out
}

// WantsLinstorFormat reports whether a command that has two formats must use that of the linstor client.
func (c *Call) WantsLinstorFormat() bool {
	return c.IsLinstor() || (c.Globals.MachineReadable && c.App.report == nil)
}
