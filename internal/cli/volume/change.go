package volume

import (
	"context"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/cli/operation"
)

const nameHelp = "name of the volume"

// Change is one request about a volume. All such requests wait and report alike.
type Change struct {
	// Subject is the volume that the result describes.
	Subject string
	// SubjectInReply is set if only the controller knows the volume's name, which then replaces Subject.
	SubjectInReply bool
	// Doing and Done name the change, such as "Creating" and "Created".
	Doing, Done string
	// Resizes is set if the change is done only when the devices and mounted file systems have the volume's size.
	Resizes bool
	// SetsReplicas is set if the change is done only when the surplus disks have been removed.
	SetsReplicas bool
	// Send makes the request with the given options.
	Send func(opts ...client.Option) (*client.Reply, error)

	// lateNodes had not made the change when the controller responded.
	lateNodes []string
	// isInProgress is set if the controller has said that a part of the change remains to be done.
	isInProgress bool
}

// DeclareNoWait declares the option of a command that applies a Change.
func DeclareNoWait(s *args.Spec) { s.Flag("--no-wait", "return once the change has been accepted") }

// Apply sends the request, waits until it has taken effect, and describes the volume in one line.
func (ch Change) Apply(ctx context.Context, c *cli.Call, api *client.Client) error {
	isDone, err := ch.send(ctx, c, api)
	if !isDone {
		return err
	}
	v, err := api.Volumes.Get(ctx, ch.Subject)
	if err != nil {
		return err
	}
	if ch.Resizes && (v.Resizing || ch.waitsForDisk(v)) {
		return incomplete(c, "resize", v.Name)
	}
	if ch.SetsReplicas && (ch.isInProgress || len(diskNodes(v)) > v.DesiredReplicas) {
		return incomplete(c, "change", v.Name)
	}
	if ch.Resizes {
		if v, err = awaitFileSystem(ctx, c, api, v); err != nil {
			return err
		}
	}
	if c.Globals.MachineReadable {
		return c.PrintJSON(v)
	}
	c.Printf("%s %s: %s\n", ch.Done, v.Name, describe(v))
	return nil
}

// send reports whether the change has taken effect. If it has not, the reason has been printed or is the error.
func (ch *Change) send(ctx context.Context, c *cli.Call, api *client.Client) (isDone bool, err error) {
	defer func() { err = ch.rewordInterrupt(c, err) }()
	wait := !c.Args.Bool("no-wait")
	c.ShowProgress(ch.Doing + " " + ch.Subject + " ...")
	reply, err := ch.request(ctx, c, api, c.Opts(client.Wait(wait))...)
	c.ShowProgress("")
	if err != nil || c.Globals.DryRun || c.Globals.Curl {
		return false, c.ShowChange(reply, err)
	}
	if ch.SubjectInReply {
		ch.Subject = reply.Ref("RscDfn")
	}
	id := reply.Ref(v1.RefOperation)
	if !wait {
		return false, ch.showAccepted(c, reply, id)
	}
	for _, rc := range reply.RCs {
		if isInProgress(rc) || (rc.RetCode.IsWarning() && rc.RetCode.Number() == v1.WarnNotConnected.Number()) {
			ch.lateNodes = append(ch.lateNodes, rc.ObjRefs["Node"])
		}
	}
	if id != "" {
		reply.RCs = slices.DeleteFunc(reply.RCs, isInProgress) // the wait continues below
	}
	ch.isInProgress = slices.ContainsFunc(reply.RCs, isInProgress)
	// A change that only has warnings continues, even if they make the command fail.
	warned := c.ShowProblems(reply.RCs)
	if id != "" && !v1.HasError(reply.RCs) {
		if err := operation.AwaitQuietly(ctx, c, api, id); err != nil {
			return false, err
		}
	}
	return warned == nil, warned
}

func (ch Change) waitsForDisk(v v1.VolumeSummary) bool {
	return slices.ContainsFunc(diskNodes(v), func(node string) bool { return slices.Contains(ch.lateNodes, node) })
}

func isInProgress(rc v1.ApiCallRc) bool {
	return rc.RetCode.IsWarning() && rc.ObjRefs[v1.RefInProgress] != ""
}

// incomplete returns the error for a change that the controller has accepted, but that still waits for a node.
func incomplete(c *cli.Call, change, name string, progress ...string) error {
	first := fmt.Sprintf("Error: The %[2]s of '%[3]s' is not complete. It continues in the background; "+
		"'%[1]s explain resource %[3]s' shows what it waits for.", c.Prog(), change, name)
	return cli.Exitf(cli.ExitTimeout, "%s", strings.Join(append([]string{first}, progress...), " "))
}

func (ch Change) showAccepted(c *cli.Call, reply *client.Reply, operationID string) error {
	if c.Globals.MachineReadable {
		return c.ShowChange(reply, nil)
	}
	if err := c.ShowProblems(slices.DeleteFunc(reply.RCs, isInProgress)); err != nil {
		return err
	}
	follow := "volume show " + ch.Subject
	if operationID != "" {
		follow = "operation wait " + operationID
	}
	c.Printf("%s %s. Follow it with '%s %s'.\n", ch.Doing, ch.Subject, c.Prog(), follow)
	return nil
}

// describe returns the size, the location and the device of a volume, and its health unless that is as expected.
func describe(v v1.VolumeSummary) string {
	parts := []string{size(v)}
	if nodes := diskNodes(v); len(nodes) > 0 {
		parts[0] += " on " + strings.Join(nodes, ", ")
	}
	if v.Health != v1.VolumeHealthy {
		parts = append(parts, string(v.Health))
	}
	if devices := devicesOf(v); len(devices) > 0 {
		parts = append(parts, "device "+strings.Join(devices, ", "))
	}
	return strings.Join(parts, "; ")
}

// diskNodes returns the nodes that have a disk of a volume.
func diskNodes(v v1.VolumeSummary) (nodes []string) {
	for _, r := range sortedReplicas(v) {
		if r.StoragePool != "" {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// devicesOf returns the distinct device paths. With DRBD, they are the same on all nodes.
func devicesOf(v v1.VolumeSummary) (paths []string) {
	for _, r := range sortedReplicas(v) {
		for _, path := range r.Devices {
			if !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	}
	return paths
}

// withAPI adapts a function that needs the client to Command.Run.
func withAPI(run func(context.Context, *cli.Call, *client.Client) error) func(context.Context, *cli.Call) error {
	return func(ctx context.Context, c *cli.Call) error {
		api, err := c.API()
		if err != nil {
			return err
		}
		return run(ctx, c, api)
	}
}

// refuse returns an error for arguments that do not fit the volume or the cluster.
func refuse(problem, correction string, a ...any) error {
	return cli.Usagef("Error: %s", fmt.Sprintf(problem+cli.CorrectionPrefix+correction, a...))
}
