package volume

import (
	"context"
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

func remove() *cli.Command {
	return &cli.Command{
		Name: "delete", Short: "Deletes a volume. The trash keeps its data for a while, if it can.", Native: true,
		Args: func(s *args.Spec) {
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
	if err := ch.Confirm(ctx, c, api, v, consequence); err != nil {
		return err
	}
	if isDone, err := ch.send(ctx, c, api); !isDone {
		return err
	}
	return showDeleted(ctx, c, api, v)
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
	if current.UUID == v.UUID {
		return incomplete(c, "deletion", v.Name)
	}
	var entry *v1.TrashEntry
	if i := slices.IndexFunc(entries, func(e v1.TrashEntry) bool { return e.ResourceUUID == v.UUID }); i >= 0 {
		entry = &entries[i]
	}
	switch {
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
