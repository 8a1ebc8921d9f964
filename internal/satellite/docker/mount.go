package docker

import (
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

// use is who uses a volume on this host.
type use struct {
	Resource string
	// Containers are the ids that Docker has given.
	Containers []string
}

// uses are the volumes in use on this host, by their names. They are written down, for the driver may
// be started anew under running containers, and has to unmount also while no controller answers.
type uses map[string]use

func (d *Driver) folder(resource string) string { return path.Join(d.cfg.Root, resource) }

// data is the folder that a container gets: it is empty at first, as mkfs leaves lost+found above.
func (d *Driver) data(resource string) string { return path.Join(d.folder(resource), "data") }

func (d *Driver) usesFile() string { return path.Join(d.cfg.Root, "users.json") }

// uses reads who uses which volume. What cannot be read is forgotten: a device that is open is
// neither detached nor deleted, whoever has opened it.
func (d *Driver) uses(ctx context.Context) (uses, error) {
	all := uses{}
	text, err := d.cfg.Host.ReadFile(ctx, d.usesFile())
	if errors.Is(err, fs.ErrNotExist) {
		return all, nil
	}
	if err != nil {
		return nil, fmt.Errorf("find out who uses which volume: %w", err)
	}
	if err := json.Unmarshal(text, &all); err != nil {
		d.cfg.Log.Warn("it is not known any more which containers use which volume", "file", d.usesFile(), "err", err)
		return uses{}, nil
	}
	return all, nil
}

// change changes the containers that use a volume and gives those that use it now.
func (d *Driver) change(ctx context.Context, volume, resource string, to func([]string) []string) ([]string, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	all, err := d.uses(ctx)
	if err != nil {
		return nil, err
	}
	now := to(all[volume].Containers)
	if all[volume] = (use{resource, now}); len(now) == 0 {
		delete(all, volume)
	}
	text, err := json.Marshal(all)
	if err != nil {
		return nil, err
	}
	return now, d.cfg.Host.WriteFile(ctx, hostio.File{Path: d.usesFile(), Data: text})
}

// mounted are the folders below Root on which something is mounted.
func (d *Driver) mounted(ctx context.Context) ([]string, error) {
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

// Mount makes a volume usable on this host and gives the folder for the container with an id.
// Several containers of one host may share it.
func (d *Driver) Mount(ctx context.Context, volume, id string) (string, error) {
	rd, err := d.find(ctx, volume)
	if err != nil {
		return "", err
	}
	if slices.Contains(rd.Flags, "DELETE") {
		return "", fmt.Errorf("volume %s is being deleted", volume)
	}
	defer d.lock(rd.Name)()
	mounted, err := d.mounted(ctx)
	if err != nil {
		return "", err
	}
	fresh := !slices.Contains(mounted, d.folder(rd.Name))
	if fresh {
		if err := d.attach(ctx, rd); err != nil {
			return "", err
		}
	}
	_, err = d.change(ctx, volume, rd.Name, func(ids []string) []string {
		if fresh {
			ids = nil // they were there before it was unmounted by somebody else
		}
		if slices.Contains(ids, id) {
			return ids
		}
		return append(ids, id)
	})
	if err != nil && fresh {
		err = errors.Join(err, d.detach(ctx, rd.Name))
	}
	return d.data(rd.Name), err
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
		return errors.Join(d.inUse(ctx, rd.Name, err), d.detach(ctx, rd.Name))
	}
	return nil
}

func (d *Driver) mount(ctx context.Context, rd v1.ResourceDefinition, device string) error {
	folder, options := d.folder(rd.Name), rd.Props[propMount]
	mount := []string{"mount", "-t", rd.Props[propFileSystem]}
	if options != "" {
		mount = append(mount, "-o", options)
	}
	if _, err := hostio.Must(ctx, d.cfg.Host, hostio.Command("mkdir", "-p", folder)); err != nil {
		return err
	}
	_, err := hostio.Must(ctx, d.cfg.Host, hostio.Command(append(mount, device, folder)...))
	if err != nil && options != "" {
		return fmt.Errorf("mount it with the options %q: %w", options, err)
	}
	if err != nil {
		return err
	}
	// With some options the program says that all is well and mounts nothing. The container would
	// then write to this host's own disk.
	mounted, err := d.mounted(ctx)
	if err == nil && !slices.Contains(mounted, folder) {
		err = fmt.Errorf("mount with the options %q has mounted nothing on %s", options, folder)
	}
	if err != nil {
		return err
	}
	_, err = hostio.Must(ctx, d.cfg.Host, hostio.Command("mkdir", "-p", d.data(rd.Name)))
	return err
}

// inUse says where a volume is in use, which is why it cannot be mounted here.
func (d *Driver) inUse(ctx context.Context, resource string, err error) error {
	if node, failed := d.usedOn(ctx, resource); failed == nil && node != "" && !strings.EqualFold(node, d.cfg.Node) {
		return fmt.Errorf("volume %s is in use on node %s: stop the container there: %w", resource, node, err)
	}
	return err
}

// usedOn is a node on which a resource is in use; empty for none.
func (d *Driver) usedOn(ctx context.Context, resource string) (string, error) {
	all, err := d.cfg.API.Resources.List(ctx, resource)
	for _, r := range all {
		if r.State != nil && r.State.InUse != nil && *r.State.InUse {
			return r.NodeName, err
		}
	}
	return "", err
}

// Unmount ends the use of a volume by one container. After the last one it is unmounted, and can
// be used on another host.
func (d *Driver) Unmount(ctx context.Context, volume, id string) error {
	resource, err := d.here(ctx, volume)
	if resource == "" || err != nil {
		return err
	}
	defer d.lock(resource)()
	left, err := d.change(ctx, volume, resource, func(ids []string) []string {
		return slices.DeleteFunc(ids, func(have string) bool { return have == id })
	})
	if err != nil || len(left) > 0 {
		return err
	}
	return d.detach(ctx, resource)
}

// here is the resource of a volume that is mounted on this host; empty where it is not.
func (d *Driver) here(ctx context.Context, volume string) (string, error) {
	d.mu.Lock()
	all, err := d.uses(ctx)
	d.mu.Unlock()
	if u, has := all[volume]; has || err != nil {
		return u.Resource, err
	}
	mounted, err := d.mounted(ctx)
	for _, resource := range resourceNames(volume) {
		if slices.Contains(mounted, d.folder(resource)) {
			return resource, nil
		}
	}
	return "", err
}

// detach unmounts a volume and gives up the replica that was made to reach it.
func (d *Driver) detach(ctx context.Context, resource string) error {
	mounted, err := d.mounted(ctx)
	if err != nil {
		return err
	}
	if slices.Contains(mounted, d.folder(resource)) {
		if _, err := hostio.Must(ctx, d.cfg.Host, hostio.Command("umount", d.folder(resource))); err != nil {
			return err
		}
	}
	r, err := d.cfg.API.Resources.Get(ctx, resource, d.cfg.Node)
	if err != nil || !slices.Contains(r.Flags, "DISKLESS") || slices.Contains(r.Flags, "TIE_BREAKER") {
		if err != nil && !client.IsNotFound(err) {
			d.cfg.Log.Warn("a replica without a disk may be left", "res", resource, "err", err)
		}
		return nil
	}
	if _, err := d.cfg.API.Resources.Delete(ctx, resource, d.cfg.Node, client.KeepTieBreaker()); err != nil {
		d.cfg.Log.Warn("a replica without a disk is left", "res", resource, "err", err)
	}
	return nil
}
