package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

// The controller words its corrections for LINSTOR's commands, whose output must not change. This file rewords them
// for the volume commands. The script volume-corrections.txtar fails if a text that it looks for changes.

var (
	wantedReplicas   = regexp.MustCompile(`(\d+) diskful replicas wanted`)
	possibleReplicas = regexp.MustCompile(`[Ll]ower the place count to (\d+)`)
)

// request calls Send, and rewords the errors in its response.
func (ch Change) request(
	ctx context.Context, c *cli.Call, api *client.Client, opts ...client.Option,
) (*client.Reply, error) {
	reply, err := ch.Send(opts...)
	for _, rc := range errorsOf(reply, err) {
		switch {
		case strings.Contains(rc.Cause, "it has no DRBD layer"):
			rc.Cause = "it has no DRBD layer, so its data cannot be replicated to another node"
			rc.Correction = fmt.Sprintf("Run '%s volume create NEW SIZE --group GROUP' with a group that has DRBD, "+
				"mount both volumes, and copy the files with 'cp -a'. That needs DRBD 9 on at least two nodes.",
				c.Prog())
		case strings.HasPrefix(rc.Correction, "Unmount it or "):
			rc.Correction = fmt.Sprintf("Unmount it with '%s volume unmount %s' on that node, "+
				"or stop the application that uses it.", c.Prog(), ch.Subject)
		case strings.Contains(rc.Correction, keyProtection):
			rc.Correction = fmt.Sprintf("Run '%s volume set %s --unprotect' first.", c.Prog(),
				cmp.Or(rc.ObjRefs["RscDfn"], ch.Subject))
		case slices.Contains([]string{"volume create", "volume set"}, strings.Join(c.Path, " ")): // have --replicas
			rewordPlacement(ctx, api, rc)
		}
	}
	return reply, err
}

// errorsOf returns the error messages of a response, which may be the plan of a dry run.
func errorsOf(reply *client.Reply, err error) (out []*v1.ApiCallRc) {
	var lists [][]v1.ApiCallRc
	if refusal, ok := errors.AsType[*client.APIError](err); ok {
		lists = append(lists, refusal.RCs)
	}
	if reply != nil {
		lists = append(lists, reply.RCs)
	}
	if reply != nil && reply.Plan != nil {
		lists = append(lists, reply.Plan.Messages)
	}
	for _, list := range lists {
		for i := range list {
			if list[i].RetCode.IsError() {
				out = append(out, &list[i])
			}
		}
	}
	return out
}

func rewordPlacement(ctx context.Context, api *client.Client, rc *v1.ApiCallRc) {
	wanted := wantedReplicas.FindStringSubmatch(rc.Message)
	possible := possibleReplicas.FindStringSubmatch(rc.Correction)
	if wanted == nil || possible == nil {
		return
	}
	count, _ := strconv.Atoi(wanted[1]) // only digits
	if cause := nodeShortage(ctx, api, count); cause != "" {
		// No repair of the rejected nodes would suffice.
		rc.Cause, rc.Correction, rc.Details = cause, "Use --replicas "+possible[1]+", or add nodes.", ""
		return
	}
	rc.Correction = strings.Replace(rc.Correction, possible[0], "use --replicas "+possible[1], 1)
	rc.Details, _, _ = strings.Cut(rc.Details, "\nWanted:")
}

// nodeShortage describes a cluster that has fewer nodes than replicas. It returns "" if that is not so, or unknown.
func nodeShortage(ctx context.Context, api *client.Client, replicas int) string {
	switch nodes, err := api.Nodes.List(ctx); {
	case err != nil || len(nodes) == 0 || len(nodes) >= replicas:
		return ""
	case len(nodes) == 1:
		return "the cluster has only one node"
	default:
		return fmt.Sprintf("the cluster has only %d nodes", len(nodes))
	}
}

// rewordAttach rewords the refusal to attach a volume to a host that is missing one of its layers.
func (m *mounter) rewordAttach(err error) error {
	for _, rc := range errorsOf(nil, err) {
		if rc.RetCode.Number() == v1.FailSatelliteDoesNotSupportLayer.Number() {
			rc.Correction = fmt.Sprintf("Install the missing software and restart the satellite, or mount the volume "+
				"on one of the nodes that '%s volume show %s' lists.", m.Prog(), m.name)
		}
	}
	return err
}

// rewordInterrupt tells a user who has pressed Ctrl-C that this does not stop the change.
func (ch Change) rewordInterrupt(c *cli.Call, err error) error {
	if !errors.Is(err, context.Canceled) || c.Globals.DryRun {
		return err
	}
	return cli.Exitf(cli.ExitUnknown, "Interrupted. If the controller has received the request, the change continues. "+
		"Check with '%s volume show %s'.", c.Prog(), ch.Subject)
}
