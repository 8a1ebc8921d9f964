package resource

import (
	"context"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

func create() *cli.Command {
	return &cli.Command{
		Name:                 "create",
		Aliases:              []string{"c"},
		Short:                "Deploys a resource definition on nodes.",
		AllowedInTransaction: true,
		Args: func(s *args.Spec) {
			s.Flag("--diskless,-d", "create a diskless replica; prefer --drbd-diskless or --nvme-initiator")
			s.Opt("--node-id", "DRBD node ID to use").Range(0, 31)
			s.Flag("--async", "accepted for compatibility; has no effect").Hide()
			s.Flag("--nvme-initiator", "create an NVMe initiator")
			s.Flag("--drbd-diskless", "create a diskless DRBD replica")
			s.Flag("--drbd-client", "create a diskless DRBD replica without a quorum vote")
			s.Flag("--ebs-initiator", "create an EBS initiator")
			s.Flag("--inactive", "create the replica without activating it")
			s.Opt("--drbd-tcp-port", "DRBD port to use").Range(1, 65535)
			cli.DeclareSelectOptions(s, "--auto-place", "-l,--layer-list", "--providers,-p")
			s.Pos("node_name", "names of the nodes; omit them with --auto-place").ZeroOrMore()
			s.Pos("resource_definition_name", "name of the resource definition")
		},
		Run: runCreate,
	}
}

func runCreate(ctx context.Context, c *cli.Call) error {
	name := c.Args.Str("resource_definition_name")
	if c.Args.Given("auto-place") {
		return autoPlace(ctx, c, name)
	}
	nodes := c.Args.List("node_name")
	if len(nodes) == 0 {
		return cli.Usagef("%s resource create: error: too few arguments: '%s' is taken as the resource; "+
			"put the nodes before the resource, or use --auto-place", c.Prog(), name)
	}
	base, err := requestTemplate(c)
	if err != nil {
		return err
	}
	var list []v1.ResourceCreate
	for _, n := range nodes {
		r := base
		res := *base.Resource
		res.NodeName = n
		r.Resource = &res
		list = append(list, r)
	}
	if c.InTransaction() {
		for _, r := range list {
			c.Enqueue(cli.QueuedResource{Resource: name, Create: r})
		}
		return nil
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	return c.ShowChange(api.Resources.Create(ctx, name, list, c.Opts()...))
}

// requestTemplate returns the part of the request that is the same for all nodes.
func requestTemplate(c *cli.Call) (v1.ResourceCreate, error) {
	var r v1.ResourceCreate
	res := &v1.Resource{}
	for _, f := range []struct{ dest, flag string }{{"diskless", "DISKLESS"}, {"drbd-diskless", "DRBD_DISKLESS"},
		{"nvme-initiator", "NVME_INITIATOR"}, {"ebs-initiator", "EBS_INITIATOR"}} {
		if c.Args.Bool(f.dest) {
			res.Flags = append(res.Flags, f.flag)
		}
	}
	if pools := c.Args.List("storage-pool"); len(pools) > 0 {
		if len(pools) > 1 {
			return r, cli.Usagef("Error: A resource on a named node accepts only one storage pool, " +
				"but --storage-pool takes all words after it; put the option last, or use --auto-place")
		}
		res.Props = map[string]string{"StorPoolName": pools[0]}
	}
	layers, err := c.ParseLayers("layer-list")
	if err != nil {
		return r, err
	}
	if c.Args.Bool("inactive") {
		res.Flags = append(res.Flags, "INACTIVE")
	}
	r.Resource = res
	r.LayerList = layers
	r.DRBDClient = c.Args.Bool("drbd-client")
	r.DRBDNodeID = c.Args.Int32("node-id")
	r.DRBDTCPPorts = portsFromArgs(c)
	return r, nil
}

func autoPlace(ctx context.Context, c *cli.Call, name string) error {
	if c.Args.Bool("drbd-client") {
		return cli.Usagef("Error: --drbd-client needs the names of nodes instead of --auto-place")
	}
	filter, err := c.SelectFilter("auto-place")
	if err != nil {
		return err
	}
	return AutoPlace(ctx, c, name, filter)
}

// AutoPlace places replicas according to the command's options. The resource-definition auto-place command
// also uses it.
func AutoPlace(ctx context.Context, c *cli.Call, name string, filter *v1.AutoSelectFilter) error {
	if c.InTransaction() {
		return cli.Exitf(cli.ExitIllegalState, "Error: --auto-place is not possible within a transaction")
	}
	req := v1.AutoPlaceRequest{SelectFilter: filter}
	if filter.DisklessOnRemaining != nil {
		req.DisklessOnRemaining = *filter.DisklessOnRemaining
	}
	switch {
	case c.Args.Bool("drbd-diskless"), c.Args.Bool("diskless"):
		filter.DisklessType = "DRBD_DISKLESS"
	case c.Args.Bool("nvme-initiator"):
		filter.DisklessType = "NVME_INITIATOR"
	}
	layers, err := c.ParseLayers("layer-list")
	if err != nil {
		return err
	}
	req.LayerList = layers
	api, err := c.API()
	if err != nil {
		return err
	}
	return c.ShowChange(api.Resources.Autoplace(ctx, name, req, c.Opts()...))
}

func transactional() *cli.Command {
	return &cli.Command{
		Name:    "create-transactional",
		Aliases: []string{"ct"},
		Short:   "Queues resources and creates them with one request, in interactive mode.",
		Sub: []*cli.Command{
			{Name: "begin", Aliases: []string{"b"}, Short: "Starts a transaction.", Args: func(s *args.Spec) {
				s.Flag("--terminate-on-error", "abort the transaction if a command fails")
			}, Run: func(_ context.Context, c *cli.Call) error {
				return c.BeginTransaction(c.Args.Bool("terminate-on-error"))
			}},
			{
				Name:                 "abort",
				Aliases:              []string{"a"},
				Short:                "Aborts the transaction and discards the queued resources.",
				AllowedInTransaction: true,
				Run: func(_ context.Context, c *cli.Call) error {
					_, err := c.EndTransaction()
					return err
				},
			},
			{
				Name:                 "commit",
				Aliases:              []string{"c"},
				Short:                "Creates the queued resources.",
				AllowedInTransaction: true,
				Args: func(s *args.Spec) {
					s.Flag("--async", "accepted for compatibility; has no effect").Hide()
				},
				Run: commit,
			},
		},
	}
}

// commit sends one request per resource definition, in the order in which they were queued.
func commit(ctx context.Context, c *cli.Call) error {
	queue, err := c.EndTransaction()
	if err != nil {
		return err
	}
	var names []string
	byName := map[string][]v1.ResourceCreate{}
	for _, q := range queue {
		if _, ok := byName[q.Resource]; !ok {
			names = append(names, q.Resource)
		}
		byName[q.Resource] = append(byName[q.Resource], q.Create)
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	return c.ChangeEach(names, func(name string) (*client.Reply, error) {
		return api.Resources.Create(ctx, name, byName[name], c.Opts()...)
	})
}
