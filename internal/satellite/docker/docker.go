// Package docker is a volume driver for Docker: containers get volumes of the cluster, which
// follow them from host to host. It has the options, names and properties of LINSTOR's plugin, so
// that the volumes of one work with the other.
//
// Invariant: only volumes that bear the mark of Docker's volumes are shown, mounted or deleted.
package docker

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Properties of the definitions of Docker's volumes.
const (
	propMark = "Aux/is-linstor-docker-volume"
	// propName has the volume's name where that cannot be a resource's.
	propName       = "Aux/docker-volume-name"
	propMount      = "Aux/docker-volume-mountopts"
	propFileSystem = "FileSystem/Type"
	propMkfs       = "FileSystem/MkfsParams"
)

// Config is what a driver needs.
type Config struct {
	API *client.Client
	// Host is this machine, Node its name in the cluster.
	Host hostio.Host
	Node string
	// Root is the folder below which volumes are mounted.
	Root string
	// Defaults are the options for volumes that are made without them.
	Defaults map[string]string
	Log      *slog.Logger
}

// Driver is the volume driver of one host.
type Driver struct {
	cfg Config
	// mu guards the file with the users of volumes, and busy.
	mu sync.Mutex
	// busy has a lock for each resource that is being mounted or unmounted.
	busy map[string]*sync.Mutex
}

// New makes a driver.
func New(cfg Config) *Driver { return &Driver{cfg: cfg, busy: map[string]*sync.Mutex{}} }

// lock waits until nobody else mounts or unmounts a resource.
func (d *Driver) lock(resource string) (unlock func()) {
	d.mu.Lock()
	l := d.busy[resource]
	if l == nil {
		l = new(sync.Mutex)
		d.busy[resource] = l
	}
	d.mu.Unlock()
	l.Lock()
	return l.Unlock
}

// resourceNames are the resources that a volume may have, in the order of preference. Docker's names may
// be longer than those of resources, and anonymous volumes are; and they may differ in capitals only.
func resourceNames(volume string) []string {
	derived := fmt.Sprintf("docker-%x", sha256.Sum256([]byte(volume)))[:40]
	if name.CheckResource(volume) == nil {
		return []string{volume, derived}
	}
	return []string{derived}
}

func volumeName(d v1.ResourceDefinition) string {
	if own := d.Props[propName]; own != "" {
		return own
	}
	return d.Name
}

// errNoVolume is a volume that there is not.
var errNoVolume = errors.New("no such volume")

// find is the definition of a volume.
func (d *Driver) find(ctx context.Context, volume string) (v1.ResourceDefinition, error) {
	none := fmt.Errorf("%w: %s", errNoVolume, volume)
	for _, resource := range resourceNames(volume) {
		rd, err := d.cfg.API.ResourceDefinitions.Get(ctx, resource)
		switch {
		case client.IsNotFound(err):
		case err != nil:
			return rd, err
		case rd.Props[propMark] != "true":
			none = fmt.Errorf("%w: resource %s was not made for Docker", errNoVolume, rd.Name)
		case volumeName(rd) == volume:
			return rd, nil
		}
	}
	return v1.ResourceDefinition{}, none
}

// free is the name of the resource for a new volume.
func (d *Driver) free(ctx context.Context, volume string) (string, error) {
	for _, resource := range resourceNames(volume) {
		rd, err := d.cfg.API.ResourceDefinitions.Get(ctx, resource)
		switch {
		case client.IsNotFound(err):
			return resource, nil
		case err != nil:
			return "", err
		case rd.Props[propMark] != "true":
			return "", fmt.Errorf("there is a resource %s that was not made for Docker; choose another name", rd.Name)
		}
	}
	return "", fmt.Errorf("the names that volume %s could have in the cluster are taken; choose another name", volume)
}

// List has all volumes of Docker's.
func (d *Driver) List(ctx context.Context) ([]Volume, error) {
	all, err := d.cfg.API.ResourceDefinitions.List(ctx)
	if err != nil {
		return nil, err
	}
	mounted, err := d.mounted(ctx)
	if err != nil {
		return nil, err
	}
	out := []Volume{}
	for _, rd := range all {
		if rd.Props[propMark] == "true" {
			out = append(out, d.shown(rd, mounted))
		}
	}
	return out, nil
}

// Get is one volume.
func (d *Driver) Get(ctx context.Context, volume string) (Volume, error) {
	rd, err := d.find(ctx, volume)
	if err != nil {
		return Volume{}, err
	}
	mounted, err := d.mounted(ctx)
	return d.shown(rd, mounted), err
}

func (d *Driver) shown(rd v1.ResourceDefinition, mounted []string) Volume {
	v := Volume{Name: volumeName(rd), Status: map[string]any{"resource": rd.Name}}
	if slices.Contains(mounted, d.folder(rd.Name)) {
		v.Mountpoint = d.data(rd.Name)
	}
	return v
}

// Create makes a volume. Nothing is left of one that cannot be made.
func (d *Driver) Create(ctx context.Context, volume string, opts map[string]string) error {
	o, err := ParseOptions(d.cfg.Defaults, opts)
	if err != nil {
		return err
	}
	if _, err := d.find(ctx, volume); !errors.Is(err, errNoVolume) {
		return err
	}
	resource, err := d.free(ctx, volume)
	if err != nil {
		return err
	}
	rd := v1.ResourceDefinition{Name: resource, Props: map[string]string{propMark: "true", propFileSystem: o.FileSystem}}
	if rd.Name != volume {
		rd.Props[propName] = volume
	}
	if o.MkfsParams != "" {
		rd.Props[propMkfs] = o.MkfsParams
	}
	if o.MountOptions != "" {
		rd.Props[propMount] = o.MountOptions
	}
	if _, err := d.cfg.API.ResourceDefinitions.Create(ctx, v1.ResourceDefinitionCreate{ResourceDefinition: &rd}); err != nil {
		return err
	}
	if err := d.fill(ctx, rd.Name, o); err != nil {
		_, undo := d.cfg.API.ResourceDefinitions.Delete(ctx, rd.Name)
		return errors.Join(err, undo)
	}
	return nil
}

func (d *Driver) fill(ctx context.Context, resource string, o Options) error {
	if _, err := d.cfg.API.VolumeDefinitions.Create(ctx, resource, v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: o.SizeKiB}}); err != nil {
		return err
	}
	if len(o.Nodes) == 0 {
		_, err := d.cfg.API.Resources.Autoplace(ctx, resource, v1.AutoPlaceRequest{SelectFilter: &o.Filter, DisklessOnRemaining: o.DisklessOnRemaining})
		return err
	}
	props := map[string]string{}
	if len(o.Filter.StoragePoolList) > 0 {
		props["StorPoolName"] = o.Filter.StoragePoolList[0]
	}
	var on []v1.ResourceCreate
	for _, n := range o.Nodes {
		on = append(on, v1.ResourceCreate{Resource: &v1.Resource{NodeName: n, Props: props}})
	}
	_, err := d.cfg.API.Resources.Create(ctx, resource, on)
	return err
}

// Remove deletes a volume with its data. A volume in use stays, also after its last container.
func (d *Driver) Remove(ctx context.Context, volume string) error {
	rd, err := d.find(ctx, volume)
	if err != nil {
		return err
	}
	defer d.lock(rd.Name)()
	mounted, err := d.mounted(ctx)
	if err != nil {
		return err
	}
	node := d.cfg.Node
	if !slices.Contains(mounted, d.folder(rd.Name)) {
		if node, err = d.usedOn(ctx, rd.Name); err != nil {
			return err
		}
	}
	if node != "" {
		return fmt.Errorf("volume %s is not deleted, as it is in use on node %s: stop the containers there first", volume, node)
	}
	_, err = d.cfg.API.ResourceDefinitions.Delete(ctx, rd.Name)
	return err
}
