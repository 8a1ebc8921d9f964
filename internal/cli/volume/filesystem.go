package volume

import (
	"context"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

const (
	growPoll    = 250 * time.Millisecond
	growTimeout = 5 * time.Minute
)

// awaitFileSystem waits until the file systems that 'volume mount' has mounted fill a volume, and returns its state.
func awaitFileSystem(
	ctx context.Context, c *cli.Call, api *client.Client, v v1.VolumeSummary,
) (_ v1.VolumeSummary, err error) {
	defer c.ShowProgress("")
	for waited := time.Duration(0); err == nil; waited += growPoll {
		i := slices.IndexFunc(v.Replicas, func(r v1.ReplicaSummary) bool { return r.FileSystemGrowing })
		switch {
		case i < 0:
			return v, nil
		case v.Replicas[i].MountProblem != "":
			return v, notGrown(c, v, v.Replicas[i])
		case !v.Replicas[i].Mounted || waited >= growTimeout:
			return v, incomplete(c, "resize", v.Name)
		}
		c.ShowProgress("Growing the file system of " + v.Name + " ...")
		c.Env.Sleep(growPoll)
		v, err = api.Volumes.Get(ctx, v.Name)
	}
	return v, err
}

func notGrown(c *cli.Call, v v1.VolumeSummary, r v1.ReplicaSummary) error {
	return cli.Exitf(cli.ExitAPI, "Error: '%[2]s' has %[3]s now, but its file system has not grown.\n  Cause: %[4]s\n"+
		"  Correction: On node '%[5]s', run '%[1]s volume unmount %[2]s' and '%[1]s volume mount %[2]s DIRECTORY', "+
		"which grows ext4 offline. For XFS, fix the cause; the node keeps trying.",
		c.Prog(), v.Name, cli.FormatSize(v.SizeKiB), r.MountProblem, r.Node)
}
