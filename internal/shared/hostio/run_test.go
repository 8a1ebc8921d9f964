package hostio

import "testing"

func TestExitErrorShowsTheCause(t *testing.T) {
	for stderr, want := range map[string]string{
		"banner\nno space\n": "no space",
		"Too small.\n\nUsage: mkfs.xfs\n<value> is xxx (512 byte blocks).\n": "Too small.",
	} {
		err := &ExitError{Cmd: Command("mkfs.xfs"), Result: Result{ExitCode: 1, Stderr: []byte(stderr)}}
		if got := err.Error(); got != "mkfs.xfs exited with 1: "+want {
			t.Errorf("error for %q = %q, want the cause %q", stderr, got, want)
		}
	}
}
