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

const membershipUsage = `usage:
  status [--json]   show this satellite's fingerprint and cluster
  join [TOKEN]      join the cluster that issued the token (default: read the token from standard input)
  leave [--force]   leave the cluster; --force leaves even if the node has volumes, which are kept
Daemon options such as -c DIR go directly after the command.`

// findMembershipCommand finds a cluster membership command in the arguments, before or after the options.
func findMembershipCommand(args, rest []string) (verb string, verbArgs []string, ok bool) {
	verbs := []string{"status", "join", "leave"}
	if len(args) > 0 && slices.Contains(verbs, args[0]) {
		return args[0], args[1:], true
	}
	if len(rest) > 0 && slices.Contains(verbs, rest[0]) {
		return rest[0], slices.Concat(args[:len(args)-len(rest)], rest[1:]), true
	}
	return "", nil, false
}

// runMembership runs a cluster membership command. It operates on the state directory, which a running
// satellite rereads automatically.
func runMembership(st daemon.Streams, build, verb string, args []string) int {
	args, asJSON := daemon.CutFlag(args, "--json")
	args, force := daemon.CutFlag(args, "--force")
	s, err := load(args)
	if code, proceed := daemon.HandleStartup(st, binaryName, build, s, err); !proceed {
		return code
	}
	switch {
	case len(s.Args) > 1, len(s.Args) == 1 && verb != "join":
		err = &config.UsageError{Message: membershipUsage}
	case verb == "status":
		err = printStatus(st.Out, s, asJSON)
	case verb == "join":
		err = join(st, s)
	case verb == "leave":
		err = leave(st.Out, s, force)
	}
	if err == nil {
		return daemon.ExitOK
	}
	if _, usage := errors.AsType[*config.UsageError](err); usage {
		return daemon.Fail(st.Err, daemon.ExitUsage, binaryName, err)
	}
	return daemon.Fail(st.Err, daemon.ExitCritical, binaryName, err)
}

func printStatus(out io.Writer, s *config.Satellite, asJSON bool) error {
	st, err := identity.ReadStatus(s.StateDir)
	if err != nil {
		return err
	}
	if asJSON {
		enc := json.NewEncoder(out)
		enc.SetIndent("", "  ")
		return enc.Encode(st)
	}
	line := func(name, value string) { fmt.Fprintf(out, "%-10s %s\n", name, value) }
	switch st.Identity {
	case "":
		line("Identity:", "none yet (generated when the satellite first starts)")
	default:
		line("Identity:", st.Identity)
	}
	switch {
	case s.DisableTLS:
		line("Cluster:", "any (netcom.plain is set: any client that can reach the port controls this node's disks)")
	case st.Cluster != "":
		line("Cluster:", st.Cluster+", since "+st.Since.Local().Format("2006-01-02 15:04"))
	case st.TokenIssuer != "":
		line("Cluster:", "none yet; invited by "+st.TokenIssuer)
	default:
		line("Cluster:", "none yet")
	}
	line("Resources:", fmt.Sprint(len(st.Resources)))
	return nil
}

func join(st daemon.Streams, s *config.Satellite) error {
	var token string
	if len(s.Args) == 1 {
		token = s.Args[0]
	} else {
		line, err := bufio.NewReader(st.In).ReadString('\n')
		if err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("cannot read the token: %w", err)
		}
		token = strings.TrimSpace(line)
	}
	cluster, err := identity.Join(s.StateDir, token)
	if err != nil {
		return err
	}
	fmt.Fprintf(st.Out, "This satellite will join cluster %s when the controller connects.\n", cluster)
	return nil
}

func leave(out io.Writer, s *config.Satellite, force bool) error {
	if err := identity.Leave(s.StateDir, force); err != nil {
		return err
	}
	fmt.Fprintln(out, "This satellite has left its cluster. Delete the node from that cluster, "+
		"or its controller will make the satellite rejoin.")
	return nil
}
