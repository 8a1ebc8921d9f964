package torture

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// resource is the model of a resource.
type resource struct {
	name    string
	disks   int
	numbers []int32
	data    content
	// home is the node whose disk holds the data if the resource is not replicated.
	home      string
	snapshots []*snapshot
}

// snapshot is the model of a snapshot.
type snapshot struct {
	name string
	want *expectation
}

// device holds the device paths of a resource's volumes on one node.
type device struct {
	node  string
	paths []string
}

// errShownAsFailed means that the cluster reports an accepted operation as failed.
var errShownAsFailed = errors.New("the operation is shown as failed")

// devices returns the usable disks that hold a resource's data. With all set, it fails unless the
// cluster reports every replica as complete and no operation as in progress.
func (r *run) devices(ctx context.Context, res *resource, all bool) ([]device, error) {
	definitions, err := r.API.ResourceDefinitions.List(ctx, client.Filter("resource_definitions", res.name),
		client.WithVolumeDefinitions())
	if err != nil || len(definitions) != 1 {
		return nil, errors.Join(err, fmt.Errorf("resource %s is not defined", res.name))
	}
	if err := checkIdle(definitions[0]); err != nil {
		return nil, err
	}
	replicas, err := r.API.Resources.View(ctx, client.Filter("resources", res.name))
	if err != nil {
		return nil, err
	}
	var out []device
	problem := fmt.Errorf("resource %s has no disk with its data", res.name)
	for _, replica := range replicas {
		if slices.Contains(replica.Flags, "DISKLESS") {
			continue
		}
		d, err := r.usableDevice(replica, res)
		switch {
		case err != nil && all:
			return nil, err
		case err != nil:
			problem = err
		case res.home == "" || res.home == d.node:
			out = append(out, d)
		}
	}
	if len(out) == 0 {
		return nil, problem
	}
	return out, nil
}

// checkIdle returns an error while a definition is being changed.
func checkIdle(d v1.ResourceDefinition) error {
	if slices.Contains(d.Flags, "FAILED") {
		return errShownAsFailed
	}
	if len(d.Flags) > 0 {
		return fmt.Errorf("resource %s has the flags %v", d.Name, d.Flags)
	}
	for _, v := range d.VolumeDefinitions {
		if slices.Contains(v.Flags, "RESIZE") {
			return fmt.Errorf("resource %s is being resized", d.Name)
		}
	}
	return nil
}

func (r *run) usableDevice(replica v1.ResourceWithVolumes, res *resource) (device, error) {
	d := device{node: replica.NodeName}
	if slices.Contains(replica.Flags, "DELETE") || len(replica.Volumes) != len(res.numbers) {
		return d, fmt.Errorf("%s on %s has the flags %v and %d volumes",
			res.name, d.node, replica.Flags, len(replica.Volumes))
	}
	for i, v := range replica.Volumes {
		state := "unknown"
		if v.State != nil {
			state = v.State.DiskState
		}
		if v.VolumeNumber != res.numbers[i] {
			return d, newViolation("%s on %s has volume %d, want the numbers %v",
				res.name, d.node, v.VolumeNumber, res.numbers)
		}
		if r.Replicated && v.DevicePath != "" && !strings.HasPrefix(v.DevicePath, "/dev/drbd") {
			return d, newViolation("%s on %s has the device %s, which bypasses DRBD", res.name, d.node, v.DevicePath)
		}
		if v.DevicePath == "" || (state != "UpToDate" && state != "Created") {
			return d, fmt.Errorf("%s on %s is %s: %+v", res.name, d.node, state, v.Reports)
		}
		if v.UsableSizeKiB == nil || *v.UsableSizeKiB < kib(len(res.data[i])) {
			return d, fmt.Errorf("volume %d of %s on %s is too small", v.VolumeNumber, res.name, d.node)
		}
		d.paths = append(d.paths, v.DevicePath)
	}
	return d, nil
}

func kib(blocks int) int64 { return int64(blocks) * blockBytes / 1024 }

// openScript returns the start of a script that holds a volume open for writing, as an application does. DRBD then
// promotes the node, so the script never reads an isolated replica's stale data. The script checks that a
// loop device belongs to the volume, because another process could have reused it.
func openScript(res *resource, d device, volume int) string {
	path := d.paths[volume]
	script := "test -b " + path + "\n"
	if loop, ok := strings.CutPrefix(path, "/dev/loop"); ok {
		script += fmt.Sprintf("grep -q '/%s_%05d.img$' /sys/block/loop%s/loop/backing_file\n",
			res.name, res.numbers[volume], loop)
	}
	return script + "exec 3<>" + path + "\n"
}

// write repeats a write until a device acknowledges it, and records it in the model. A failed
// attempt may have changed some blocks, but only those that the next attempt overwrites.
// A slow write proceeds block by block, so that a snapshot can be taken in the middle of it.
func (r *run) write(ctx context.Context, res *resource, w write, slow bool, choice int) error {
	err := r.await(ctx, "write to "+res.name, func(ctx context.Context) error {
		devices, err := r.devices(ctx, res, false)
		if err != nil {
			return err
		}
		choice++
		d := devices[choice%len(devices)]
		dd := "dd of=" + d.paths[w.volume] +
			" iflag=fullblock oflag=direct,seek_bytes conv=nocreat,notrunc,fsync status=none"
		script := fmt.Sprintf("%s bs=1M seek=%d", dd, w.first*blockBytes)
		if slow {
			script = fmt.Sprintf("for ((at = %d; at < %d; at += %d)); do %s bs=%[3]d count=1 seek=$at; "+
				"sleep 0.02; done",
				w.first*blockBytes, (w.first+w.blocks)*blockBytes, blockBytes, dd)
		}
		_, err = r.Shell(ctx, d.node, openScript(res, d, w.volume)+script, w.data())
		return err
	})
	if err == nil {
		res.data = res.data.after(w)
		r.count("data: acknowledged writes", 1)
	}
	return err
}

// verify waits until the cluster reports a resource as complete, and compares every replica with
// the expectation. The content then becomes the resource's model.
func (r *run) verify(ctx context.Context, res *resource, want *expectation) error {
	failed := false
	err := r.await(ctx, "read "+res.name, func(ctx context.Context) error {
		devices, err := r.devices(ctx, res, true)
		if failed = errors.Is(err, errShownAsFailed); failed {
			return nil
		}
		for _, d := range devices {
			got, err := r.read(ctx, res, d)
			if err != nil {
				return err
			}
			if err := want.match(got); err != nil {
				return newViolation("resource %s on %s: %w", res.name, d.node, err)
			}
			res.data = got
			r.count("data: replicas compared", 1)
		}
		return err
	})
	if failed {
		return errShownAsFailed
	}
	return err
}

func (r *run) read(ctx context.Context, res *resource, d device) (content, error) {
	var out content
	for volume, blocks := range res.data.sizes() {
		dd := fmt.Sprintf("dd if=%s bs=1M count=%d iflag=direct,count_bytes status=none",
			d.paths[volume], blocks*blockBytes)
		data, err := r.Shell(ctx, d.node, openScript(res, d, volume)+dd, nil)
		if err != nil {
			return nil, err
		}
		if len(data) != blocks*blockBytes {
			return nil, newViolation("%s on %s has %d bytes, want %d",
				d.paths[volume], d.node, len(data), blocks*blockBytes)
		}
		out = append(out, decode(data))
	}
	return out, nil
}
