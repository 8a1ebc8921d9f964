package volume

import (
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

const pipe = "-"

// imageCommand returns the command "import" or "export". The data does not pass through the controller: the
// satellite binary on this host copies it.
func imageCommand(verb, short, fileHelp, forceHelp string) *cli.Command {
	return &cli.Command{
		Name: verb, Short: short, Streams: true,
		Args: func(s *args.Spec) {
			s.Flag("-f,--force", forceHelp)
			if verb == "import" {
				s.Opt("--size-bytes", "size of the image; required for a pipe that does not fill the volume").
					Range(1, math.MaxInt64)
			}
			s.Pos("resource_name", "name of the resource")
			s.Pos("file", fileHelp)
			cli.InsertVolumeNumber(s, 1, "volume_number")
		},
		Run: func(ctx context.Context, c *cli.Call) error { return copyImage(ctx, c, verb) },
	}
}

func copyImage(ctx context.Context, c *cli.Call, verb string) error {
	file := c.Args.Str("file")
	toPipe := file == pipe && verb == "export"
	isTerminal := c.Env.InTTY
	if toPipe {
		isTerminal = c.Env.OutTTY
	}
	if file == pipe && isTerminal {
		return cli.Usagef("%s volume %s: error: - is a terminal; use a pipe or a file", c.Prog(), verb)
	}
	api, err := c.API()
	if err != nil {
		return err
	}
	name, number := c.Args.Str("resource_name"), int32(c.Args.Int("volume_number"))
	if _, err := api.VolumeDefinitions.Get(ctx, name, number); err != nil || c.Globals.Curl {
		return err
	}
	node, err := localNode(ctx, c, api)
	if err != nil {
		return err
	}
	device, err := deviceOn(ctx, c, api, node.Name)
	if err != nil {
		return err
	}
	done := fmt.Sprintf("%sed volume %d of '%s' (%s)", verb, number, name, device)
	if c.Globals.DryRun {
		c.Printf("Would have %s. The file and the volume's content were not checked. Nothing was changed.\n", done)
		return nil
	}
	err = c.Env.RunSatellite(ctx, []string{verb + "-image", "--device=" + device, "--file=" + file,
		"--identity=" + node.Identity, fmt.Sprint("--size-bytes=", c.Args.Int("size-bytes")),
		fmt.Sprint("--force=", c.Args.Bool("force")), fmt.Sprint("--progress=", c.Env.OutTTY)})
	if err == nil && !toPipe && !c.Globals.MachineReadable {
		c.Printf("Successfully %s.\n", done)
	}
	return err
}

// deviceOn returns the device of the requested volume on a node, provided that it is not in use anywhere.
func deviceOn(ctx context.Context, c *cli.Call, api *client.Client, node string) (string, error) {
	name, number := c.Args.Str("resource_name"), int32(c.Args.Int("volume_number"))
	replicas, err := unusedReplicas(ctx, c, api, name)
	if err != nil {
		return "", err
	}
	device := ""
	for _, r := range replicas {
		i := slices.IndexFunc(r.Volumes, func(v v1.Volume) bool { return v.VolumeNumber == number })
		if i < 0 || !cli.SameName(r.NodeName, node) {
			continue
		}
		if device = r.Volumes[i].DevicePath; device == "" {
			return "", cli.Exitf(cli.ExitAPI, "Error: The device is not ready. '%s explain resource %s' shows why.",
				c.Prog(), name)
		}
	}
	if device == "" {
		return "", cli.Exitf(cli.ExitAPI, "Error: Resource '%[2]s' has no replica on this host. Run the command "+
			"on one of its nodes, or first run '%[1]s resource make-available %[3]s %[2]s'.", c.Prog(), name, node)
	}
	return device, nil
}

// The controller learns with a delay that a device has been closed, for example by the previous command.
const (
	closeTimeout = 5 * time.Second
	closePoll    = 200 * time.Millisecond
)

// unusedReplicas returns the replicas of a resource once none of them is in use.
func unusedReplicas(
	ctx context.Context, c *cli.Call, api *client.Client, name string,
) ([]v1.ResourceWithVolumes, error) {
	for waited := time.Duration(0); ; waited += closePoll {
		replicas, err := api.Resources.View(ctx, client.Filter("resources", name))
		// The filter is a pattern.
		replicas = slices.DeleteFunc(replicas, func(r v1.ResourceWithVolumes) bool {
			return !cli.SameName(r.Name, name)
		})
		i := slices.IndexFunc(replicas, func(r v1.ResourceWithVolumes) bool {
			return r.State != nil && r.State.InUse != nil && *r.State.InUse
		})
		if err != nil || i < 0 {
			return replicas, err
		}
		if waited >= closeTimeout {
			return nil, cli.Exitf(cli.ExitAPI, "Error: Resource '%s' is in use on node '%s'. Stop the application "+
				"that uses it. To export it while it is in use, export a clone.", name, replicas[i].NodeName)
		}
		c.Env.Sleep(closePoll)
	}
}

// localNode returns the node with the name of this host.
func localNode(ctx context.Context, c *cli.Call, api *client.Client) (v1.Node, error) {
	host, err := c.Env.Files.Read("proc/sys/kernel/hostname")
	if err != nil {
		return v1.Node{}, fmt.Errorf("cannot get the name of this host: %w", err)
	}
	nodes, err := api.Nodes.List(ctx)
	if err != nil {
		return v1.Node{}, err
	}
	name := strings.TrimSpace(string(host))
	i := slices.IndexFunc(nodes, func(n v1.Node) bool { return cli.SameName(n.Props["NodeUname"], name) })
	if i < 0 {
		return v1.Node{}, cli.Exitf(cli.ExitAPI, "Error: This host (%s) is not a node of the cluster. "+
			"Run the command on a node; to copy an image over ssh, use - for the file.", name)
	}
	if nodes[i].ConnectionStatus != "ONLINE" {
		return v1.Node{}, cli.Exitf(cli.ExitAPI, "Error: The satellite on this host is not online. "+
			"See '%s explain node %s'.", c.Prog(), nodes[i].Name)
	}
	return nodes[i], nil
}
