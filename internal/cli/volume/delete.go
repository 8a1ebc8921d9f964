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
)

func remove() *cli.Command {
	return &cli.Command{
		Name: "delete", Short: "Deletes a volume. The trash keeps its data for a while, if it can.", Native: true,
		Args: func(s *args.Spec) {
			s.Flag("--with-snapshots", "also delete its snapshots, which the trash does not keep; backups remain")
			cli.DeclareYes(s)
			DeclareNoWait(s)
			s.Pos("name", nameHelp)
		},
		Run: withAPI(runDelete),
	}
}

func runDelete(ctx context.Context, c *cli.Call, api *client.Client) error {
	v, err := api.Volumes.Get(ctx, c.Args.Str("name"))
	if err != nil {
		return err
	}
	ch := Change{Subject: v.Name, Doing: "Deleting", Send: func(o ...client.Option) (*client.Reply, error) {
		return api.ResourceDefinitions.Delete(ctx, v.Name, o...)
	}}
	consequence := fmt.Sprintf("This deletes '%s' (%s) on all nodes.", v.Name, cli.FormatSize(v.SizeKiB))
	withSnapshots := c.Args.Bool("with-snapshots") && v.Snapshots > 0
	if withSnapshots {
		if isDone, err := deleteSnapshots(ctx, c, api, v, consequence); !isDone {
			return err
		}
	} else if err := ch.Confirm(ctx, c, api, v, consequence); err != nil {
		return err
	}
	if isDone, err := ch.send(ctx, c, api); !isDone {
		if err != nil && withSnapshots {
			// A user has mounted or protected the volume, or taken a snapshot, between the two requests.
			c.Warnf("The confirmed snapshots of '%s' have been deleted, although the volume's deletion failed.", v.Name)
		}
		return err
	}
	return showDeleted(ctx, c, api, v)
}

// deleteSnapshots asks about a volume and its snapshots, deletes the latter, and reports whether they are gone. It
// waits even with --no-wait, because the volume cannot be deleted earlier.
func deleteSnapshots(
	ctx context.Context, c *cli.Call, api *client.Client, v v1.VolumeSummary, consequence string,
) (isDone bool, err error) {
	snapshots, err := api.Snapshots.List(ctx, v.Name)
	if err != nil {
		return false, err
	}
	in, names := v1.ResourceDefinitionPrepareDeletion{UUID: v.UUID}, []string{}
	for _, s := range snapshots {
		in.SnapshotUUIDs, names = append(in.SnapshotUUIDs, s.UUID), append(names, s.Name)
	}
	ch := Change{Subject: v.Name, Send: func(o ...client.Option) (*client.Reply, error) {
		return api.ResourceDefinitions.PrepareDeletion(ctx, v.Name, in, o...)
	}}
	consequence += fmt.Sprintf(" It also deletes its snapshots (%s), which the trash does not keep. "+
		"Backups in buckets remain.", strings.Join(names, ", "))
	if err := ch.Confirm(ctx, c, api, v, consequence); err != nil {
		return false, err
	}
	reply, err := ch.request(ctx, c, api, c.Opts(client.Wait(true))...)
	if err != nil || c.Globals.DryRun || c.Globals.Curl {
		return false, c.ShowChange(reply, err)
	}
	if err := c.ShowProblems(reply.RCs); err != nil {
		return false, err
	}
	err = checkReadyForDeletion(ctx, c, api, v)
	return err == nil, err
}

// checkReadyForDeletion returns an error unless the name of v still refers to it, and it has no snapshots left.
func checkReadyForDeletion(ctx context.Context, c *cli.Call, api *client.Client, v v1.VolumeSummary) error {
	switch current, err := api.Volumes.Get(ctx, v.Name); {
	case err != nil:
		return err
	case current.UUID != v.UUID:
		return cli.Exitf(cli.ExitIllegalState, "Error: '%s' is another volume now, which was not deleted.", v.Name)
	case current.Snapshots > 0:
		return cli.Exitf(cli.ExitTimeout, "Error: '%[2]s' still has snapshots, so it was not deleted. "+
			"See '%[1]s explain resource %[2]s', and repeat the command.", c.Prog(), v.Name)
	}
	return nil
}

// Confirm asks before a change that destroys data of v. It does not ask if the change would be refused, and fails if
// the name has been given to another volume while it was waiting for the answer.
func (ch Change) Confirm(
	ctx context.Context, c *cli.Call, api *client.Client, v v1.VolumeSummary, consequence string,
) error {
	if !c.MustConfirm() {
		return nil
	}
	plan, err := ch.request(ctx, c, api, client.DryRun())
	if err != nil {
		return err
	}
	if v1.HasError(plan.RCs) {
		return c.ShowProblems(plan.RCs)
	}
	for _, rc := range plan.RCs {
		if rc.RetCode.IsWarning() {
			consequence += " " + rc.Message
		}
	}
	if err := c.Confirm(ctx, consequence); err != nil {
		return err
	}
	current, err := api.Volumes.Get(ctx, v.Name)
	if err == nil && current.UUID != v.UUID {
		return cli.Exitf(cli.ExitIllegalState, "Error: '%s' is another volume now. Nothing was changed.", v.Name)
	}
	return err
}

// showDeleted says what has become of the data. A deletion can also be waiting for a node.
func showDeleted(ctx context.Context, c *cli.Call, api *client.Client, v v1.VolumeSummary) error {
	entries, err := api.Trash.List(ctx)
	if err != nil {
		return err
	}
	current, err := api.Volumes.Get(ctx, v.Name)
	if err != nil && !client.IsNotFound(err) {
		return err
	}
	var entry *v1.TrashEntry
	if i := slices.IndexFunc(entries, func(e v1.TrashEntry) bool { return e.ResourceUUID == v.UUID }); i >= 0 {
		entry = &entries[i]
	}
	switch {
	case current.UUID == v.UUID:
		return incomplete(c, "deletion", v.Name, deletionProgress(current, entry != nil)...)
	case c.Globals.MachineReadable:
		return c.PrintJSON(map[string]any{"name": v.Name, "trash_entry": entry})
	case entry == nil:
		c.Printf("Deleted %s. The trash does not keep its data.\n", v.Name)
	default:
		c.Printf("Deleted %[2]s.\n'%[1]s volume undelete %[2]s' restores it until %[3]s, unless its space is needed.\n",
			c.Prog(), v.Name, cli.FormatDate(entry.Expires))
	}
	return nil
}

// deletionProgress says what an incomplete deletion has achieved.
func deletionProgress(v v1.VolumeSummary, isInTrash bool) (sentences []string) {
	var nodes []string
	for _, r := range sortedReplicas(v) {
		nodes = append(nodes, r.Node)
	}
	if len(nodes) > 0 {
		sentences = append(sentences, "It is done on all nodes except "+strings.Join(nodes, ", ")+".")
	}
	if isInTrash {
		sentences = append(sentences, "The trash keeps the data, unless its space is needed.")
	}
	return sentences
}

func undelete() *cli.Command {
	return &cli.Command{
		Name: "undelete", Short: "Restores a deleted volume from the trash.", Native: true,
		Args: func(s *args.Spec) {
			s.Opt("--as", "new name of the volume").Metavar("NAME")
			DeclareNoWait(s)
			s.Pos("entry", "name of the deleted volume, or its ID in 'trash list'")
		},
		Run: withAPI(func(ctx context.Context, c *cli.Call, api *client.Client) error {
			entry, in := c.Args.Str("entry"), v1.TrashRestore{ResourceName: c.Args.Str("as")}
			return Change{Subject: entry, SubjectInReply: true, Doing: "Restoring", Done: "Restored",
				Send: func(o ...client.Option) (*client.Reply, error) {
					return api.Trash.Restore(ctx, entry, in, o...)
				}}.Apply(ctx, c, api)
		}),
	}
}
