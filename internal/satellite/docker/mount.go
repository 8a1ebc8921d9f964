package docker

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// usage records the containers that use a volume on this host.
type usage struct {
	Resource string
	// Containers holds the mount IDs that Docker assigned.
	Containers []string
}

// usageByVolume holds the volumes that are in use on this host, by name. It is stored in a file, because the
// driver may be restarted while containers run, and it must be able to unmount without a controller.
type usageByVolume map[string]usage

func (d *Driver) mountPoint(resource string) string { return path.Join(d.cfg.Root, resource) }

// dataDir returns the directory that is passed to containers. It is initially empty, because lost+found is in
// its parent.
func (d *Driver) dataDir(resource string) string { return path.Join(d.mountPoint(resource), "data") }

func (d *Driver) usageFile() string { return path.Join(d.cfg.Root, "users.json") }

// readUsage reads the usage file. A corrupt file is treated as empty. That is safe because an open device is
// never detached or deleted, regardless of which process opened it.
func (d *Driver) readUsage(ctx context.Context) (usageByVolume, error) {
	all := usageByVolume{}
	text, err := d.cfg.Host.ReadFile(ctx, d.usageFile())
	if errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the volume usage file: %w", err)
	}
	if err := json.Unmarshal(text, &all); err != nil {
		d.cfg.Log.Warn("the volume usage file is corrupt; ignoring it", "file", d.usageFile(), "err", err)
		return usageByVolume{}, nil
	}
	return all, nil
}

// updateUsage applies update to the list of containers that use a volume, and returns the new list.
func (d *Driver) updateUsage(
	ctx context.Context, volume, resource string, update func([]string) []string,
) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	all, err := d.readUsage(ctx)
	if err != nil {
		return nil, err
	}
	ids := update(all[volume].Containers)
	all[volume] = (usage{resource, ids})
	if len(ids) == 0 {
		delete(all, volume)
	}
	text, err := json.Marshal(all)
	if err != nil {
		return nil, err
	}
	return ids, d.cfg.Host.WriteFile(ctx, hostio.File{Path: d.usageFile(), Data: text})
}

// mountPoints returns the mount points under Root.
func (d *Driver) mountPoints(ctx context.Context) ([]string, error) {
	text, err := d.cfg.Host.ReadFile(ctx, "/proc/self/mounts")
	if err != nil {
		return nil, err
	}
	var out []string
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) > 1 && strings.HasPrefix(f[1], d.cfg.Root+"/") {
			out = append(out, f[1])
		}
	}
	return out, nil
}

// Mount mounts a volume on this host and returns the directory for the container with the given ID. Several
// containers on one host may share a volume.
func (d *Driver) Mount(ctx context.Context, volume, id string) (string, error) {
	rd, err := d.find(ctx, volume)
	if err != nil {
		return "", err
	}
	if slices.Contains(rd.Flags, "DELETE") {
		return "", fmt.Errorf("volume %s is being deleted", volume)
	}
	if err := cmp.Or(checkFileSystem(rd.Props[propFileSystem]),
		checkMountOptions(rd.Props[propMountOptions])); err != nil {
		return "", fmt.Errorf("correct the property %s or %s of resource %s: %w",
			propFileSystem, propMountOptions, rd.Name, err)
	}
	defer d.lock(rd.Name)()
	mounted, err := d.mountPoints(ctx)
	if err != nil {
		return "", err
	}
	firstMount := !slices.Contains(mounted, d.mountPoint(rd.Name))
	if firstMount {
		if err := d.attach(ctx, rd); err != nil {
			return "", err
		}
	}
	if err = d.prepareDataDir(ctx, rd.Name); err == nil {
		_, err = d.updateUsage(ctx, volume, rd.Name, func(ids []string) []string {
			if firstMount {
				ids = nil // stale: the volume was unmounted outside the driver
			}
			if slices.Contains(ids, id) {
				return ids
			}
			return append(ids, id)
		})
	}
	if err != nil && firstMount {
		err = errors.Join(err, d.detach(ctx, rd.Name))
	}
	return d.dataDir(rd.Name), err
}

func (d *Driver) attach(ctx context.Context, rd v1.ResourceDefinition) error {
	if _, err := d.cfg.API.Resources.MakeAvailable(ctx, rd.Name, d.cfg.Node, v1.ResourceMakeAvailable{}); err != nil {
		return err
	}
	v, err := d.cfg.API.Resources.Volume(ctx, rd.Name, d.cfg.Node, 0)
	if err != nil {
		return err
	}
	if v.DevicePath == "" {
		return fmt.Errorf("resource %s has no device on node %s yet; try again", rd.Name, d.cfg.Node)
	}
	if err := d.mount(ctx, rd, v.DevicePath); err != nil {
		return errors.Join(d.explainInUse(ctx, rd.Name, err), d.detach(ctx, rd.Name))
	}
	return nil
}

func (d *Driver) mount(ctx context.Context, rd v1.ResourceDefinition, device string) error {
	dir, options := d.mountPoint(rd.Name), rd.Props[propMountOptions]
	mount := []string{"mount", "-t", rd.Props[propFileSystem]}
	if options != "" {
		mount = append(mount, "-o", options)
	}
	if _, err := hostio.RunChecked(ctx, d.cfg.Host, hostio.Command("mkdir", "-p", dir)); err != nil {
		return err
	}
	_, err := hostio.RunChecked(ctx, d.cfg.Host, hostio.Command(append(mount, device, dir)...))
	if err != nil && options != "" {
		return fmt.Errorf("cannot mount with options %q: %w", options, err)
	}
	if err != nil {
		return err
	}
	// With some options, mount succeeds without mounting anything. The container would then write to the
	// host's own disk.
	mounted, err := d.mountPoints(ctx)
	if err == nil && !slices.Contains(mounted, dir) {
		err = fmt.Errorf("mount with options %q did not mount anything on %s", options, dir)
	}
	return err
}

// prepareDataDir creates the directory for the containers, and rejects a symbolic link in its place, which
// would expose any directory of the host. Containers cannot replace it later, because they do not see its parent.
func (d *Driver) prepareDataDir(ctx context.Context, resource string) error {
	dir := d.dataDir(resource)
	if _, err := hostio.RunChecked(ctx, d.cfg.Host, hostio.Command("test", "!", "-L", dir)); err != nil {
		return fmt.Errorf("'data' in the file system of resource %s must not be a symbolic link; "+
			"mount the device by hand and remove it, or delete the volume: %w", resource, err)
	}
	_, err := hostio.RunChecked(ctx, d.cfg.Host, hostio.Command("mkdir", "-p", dir))
	return err
}

// explainInUse adds the node on which the volume is in use to a mount error.
func (d *Driver) explainInUse(ctx context.Context, resource string, err error) error {
	if node, lookupErr := d.nodeUsing(ctx, resource); lookupErr == nil && node != "" &&
		!strings.EqualFold(node, d.cfg.Node) {
		return fmt.Errorf("volume %s is in use on node %s; stop the container there: %w", resource, node, err)
	}
	return err
}

// nodeUsing returns a node on which a resource is in use, or "".
func (d *Driver) nodeUsing(ctx context.Context, resource string) (string, error) {
	all, err := d.cfg.API.Resources.List(ctx, resource)
	for _, r := range all {
		if r.State != nil && r.State.InUse != nil && *r.State.InUse {
			return r.NodeName, err
		}
	}
	return "", err
}

// Unmount ends one container's use of a volume. After the last container, the volume is unmounted and can be
// used on another host.
func (d *Driver) Unmount(ctx context.Context, volume, id string) error {
	resource, err := d.mountedResource(ctx, volume)
	if resource == "" || err != nil {
		return err
	}
	defer d.lock(resource)()
	remaining, err := d.updateUsage(ctx, volume, resource, func(ids []string) []string {
		return slices.DeleteFunc(ids, func(other string) bool { return other == id })
	})
	if err != nil || len(remaining) > 0 {
		return err
	}
	return d.detach(ctx, resource)
}

// mountedResource returns the resource of a volume that is mounted on this host, or "" if it is not mounted.
func (d *Driver) mountedResource(ctx context.Context, volume string) (string, error) {
	d.mu.Lock()
	all, err := d.readUsage(ctx)
	d.mu.Unlock()
	if u, ok := all[volume]; ok || err != nil {
		return u.Resource, err
	}
	mounted, err := d.mountPoints(ctx)
	for _, resource := range resourceNames(volume) {
		if slices.Contains(mounted, d.mountPoint(resource)) {
			return resource, nil
		}
	}
	return "", err
}

// detach unmounts a volume and deletes the diskless replica that was created to access it.
func (d *Driver) detach(ctx context.Context, resource string) error {
	mounted, err := d.mountPoints(ctx)
	if err != nil {
		return err
	}
	if slices.Contains(mounted, d.mountPoint(resource)) {
		if _, err := hostio.RunChecked(ctx, d.cfg.Host, hostio.Command("umount", d.mountPoint(resource))); err != nil {
			return err
		}
	}
	r, err := d.cfg.API.Resources.Get(ctx, resource, d.cfg.Node)
	if err != nil || !slices.Contains(r.Flags, "DISKLESS") || slices.Contains(r.Flags, "TIE_BREAKER") {
		if err != nil && !client.IsNotFound(err) {
			d.cfg.Log.Warn("cannot check for a leftover diskless replica", "res", resource, "err", err)
		}
		return nil
	}
	if _, err := d.cfg.API.Resources.Delete(ctx, resource, d.cfg.Node, client.KeepTieBreaker()); err != nil {
		d.cfg.Log.Warn("failed to delete the diskless replica", "res", resource, "err", err)
	}
	return nil
}
