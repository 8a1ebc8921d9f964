package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/config"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/satellite/identity"
)

const memberUsage = `write one of
  status [--json]    to which cluster this satellite belongs, and its fingerprint
  join [TOKEN]       join the cluster that has printed the token (default: read it from standard input)
  leave [--force]    leave the cluster; with --force also with volumes, which stay where they are
The options of the daemon, such as -c DIR, come right after the command.`

// memberCommand finds a command about the satellite's cluster, whether options come before
// it or after it.
func memberCommand(args, rest []string) (verb string, others []string, ok bool) {
	verbs := []string{"status", "join", "leave"}
	if len(args) > 0 && slices.Contains(verbs, args[0]) {
		return args[0], args[1:], true
	}
	if len(rest) > 0 && slices.Contains(verbs, rest[0]) {
		return rest[0], slices.Concat(args[:len(args)-len(rest)], rest[1:]), true
	}
	return "", nil, false
}

// membership runs a command about the satellite's cluster. It works on the state folder, which
// a running satellite reads again by itself.
func membership(st daemon.Streams, build, verb string, args []string) int {
	args, asJSON := daemon.TakeSwitch(args, "--json")
	args, force := daemon.TakeSwitch(args, "--force")
	s, err := load(args)
	if code, goOn := daemon.Opening(st, program, build, s, err); !goOn {
		return code
	}
	switch {
	case len(s.Rest) > 1, len(s.Rest) == 1 && verb != "join":
		err = &config.UsageError{What: memberUsage}
	case verb == "status":
		err = status(st.Out, s, asJSON)
	case verb == "join":
		err = join(st, s)
	case verb == "leave":
		err = leave(st.Out, s, force)
	}
	if err == nil {
		return daemon.ExitOK
	}
	if _, usage := errors.AsType[*config.UsageError](err); usage {
		return daemon.Fail(st.Err, daemon.ExitUsage, program, err)
	}
	return daemon.Fail(st.Err, daemon.ExitCritical, program, err)
}

func status(out io.Writer, s *config.Satellite, asJSON bool) error {
	st, err := identity.Look(s.StateDir)
	if err != nil {
		return err
	}
	if asJSON {
		enc := json.NewEncoder(out)
		enc.SetIndent("", "  ")
		return enc.Encode(st)
	}
	line := func(name, value string) { fmt.Fprintf(out, "%-10s %s\n", name, value) }
	switch {
	case st.Identity == "":
		line("Identity:", "none yet; the satellite makes it at its first start")
	default:
		line("Identity:", st.Identity)
	}
	switch {
	case s.Plain:
		line("Cluster:", "any (netcom.plain is set: whoever reaches the port commands this node's disks)")
	case st.Cluster != "":
		line("Cluster:", st.Cluster+", since "+st.Since.Local().Format("2006-01-02 15:04"))
	case st.Invited != "":
		line("Cluster:", "none yet; invited by "+st.Invited)
	default:
		line("Cluster:", "none yet")
	}
	line("Resources:", fmt.Sprint(len(st.Resources)))
	return nil
}

func join(st daemon.Streams, s *config.Satellite) error {
	token := ""
	if len(s.Rest) == 1 {
		token = s.Rest[0]
	} else {
		line, err := bufio.NewReader(st.In).ReadString('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("read the token: %w", err)
		}
		token = strings.TrimSpace(line)
	}
	cluster, err := identity.Join(s.StateDir, token)
	if err != nil {
		return err
	}
	fmt.Fprintf(st.Out, "This satellite joins the cluster %s as soon as its controller greets it.\n", cluster)
	return nil
}

func leave(out io.Writer, s *config.Satellite, force bool) error {
	if err := identity.Leave(s.StateDir, force); err != nil {
		return err
	}
	fmt.Fprintln(out, "This satellite belongs to no cluster any more. Delete the node there, or its controller takes it back.")
	return nil
}
