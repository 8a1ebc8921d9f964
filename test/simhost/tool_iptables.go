package simhost

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// firewall models the chains of iptables as the lines that its option -S prints. It filters no packets.
type firewall struct{ lines []string }

func (f *firewall) run(_ *Machine, c hostio.Cmd) hostio.Result {
	args, isMangle := strings.CutPrefix(strings.Join(c.Argv[1:], " "), "-w -t mangle ")
	if !isMangle {
		return notModeled(c, "another table than mangle")
	}
	verb, rule, _ := strings.Cut(args, " ")
	switch verb {
	case "-S":
		return ok("-P INPUT ACCEPT\n%s\n", strings.Join(f.lines, "\n"))
	case "-N", "-A":
		f.lines = append(f.lines, verb+" "+rule)
	case "-I":
		f.lines = slices.Insert(f.lines, 0, "-A "+rule)
	case "-F":
		f.lines = slices.DeleteFunc(f.lines, func(line string) bool { return strings.HasPrefix(line, "-A "+rule) })
	case "-D":
		return f.remove("-A " + rule)
	case "-X":
		return f.remove("-N " + rule)
	default:
		return notModeled(c, "this command of iptables")
	}
	return ok("")
}

func (f *firewall) remove(line string) hostio.Result {
	i := slices.Index(f.lines, line)
	if i < 0 {
		return hostio.Result{ExitCode: 1, Stderr: []byte("iptables: No chain/target/match by that name.\n")}
	}
	f.lines = slices.Delete(f.lines, i, i+1)
	return ok("")
}
