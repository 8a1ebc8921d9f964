// Package docker is a Docker volume driver. It provides containers with cluster volumes that follow them from
// host to host. It uses the same options, names and properties as LINSTOR's plugin, so volumes created by
// either work with both.
//
// Invariant: only resources that are tagged as Docker volumes and belong to the driver's resource groups are
// listed, mounted or deleted. Their properties and their content are untrusted input.
package docker

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Properties of the resource definitions of Docker volumes.
const (
	propIsDocker = "Aux/is-linstor-docker-volume"
	// propName stores the volume's name if it differs from the resource name.
	propName         = "Aux/docker-volume-name"
	propMountOptions = "Aux/docker-volume-mountopts"
	propFileSystem   = "FileSystem/Type"
	propMkfs         = "FileSystem/MkfsParams"
)

// Config configures a Driver.
type Config struct {
	API *client.Client
	// Host is the local host, and Node is its name in the cluster.
	Host hostio.Host
	Node string
	// Root is the directory under which volumes are mounted.
	Root string
	// Groups lists the resource groups of the Docker volumes; new volumes belong to the first. The tag alone
	// proves nothing, because the tenant of any group can set it. The default is LINSTOR's default group.
	Groups []string
	// Defaults holds the default options for new volumes.
	Defaults map[string]string
	Log      *slog.Logger
}

// Driver is the volume driver of one host.
type Driver struct {
	cfg Config
	// mu guards the usage file and resourceLocks.
	mu sync.Mutex
	// resourceLocks serializes the mounting and unmounting of each resource.
	resourceLocks map[string]*sync.Mutex
}

// New returns a driver.
func New(cfg Config) *Driver {
	if len(cfg.Groups) == 0 {
		cfg.Groups = []string{model.DefaultGroup}
	}
	return &Driver{cfg: cfg, resourceLocks: map[string]*sync.Mutex{}}
}

// checkOwned returns an error unless a resource is a volume of this driver.
func (d *Driver) checkOwned(rd v1.ResourceDefinition) error {
	if rd.Props[propIsDocker] != "true" {
		return fmt.Errorf("resource %s is not a Docker volume", rd.Name)
	}
	if !slices.ContainsFunc(d.cfg.Groups, func(g string) bool { return strings.EqualFold(g, rd.ResourceGroupName) }) {
		return fmt.Errorf("resource %s belongs to resource group %s, which is not in the driver's setting "+
			"resourcegroups", rd.Name, rd.ResourceGroupName)
	}
	return nil
}

// lock locks a resource against concurrent mounting and unmounting.
func (d *Driver) lock(resource string) (unlock func()) {
	d.mu.Lock()
	l := d.resourceLocks[resource]
	if l == nil {
		l = new(sync.Mutex)
		d.resourceLocks[resource] = l
	}
	d.mu.Unlock()
	l.Lock()
	return l.Unlock
}

// resourceNames returns the possible resource names of a volume, in order of preference. The name that is
// derived from a hash is needed in two cases: the volume name is not a valid resource name (those of
// anonymous volumes are too long), or it differs only in case from that of another volume.
func resourceNames(volume string) []string {
	derived := fmt.Sprintf("docker-%x", sha256.Sum256([]byte(volume)))[:40]
	if name.CheckResource(volume) == nil {
		return []string{volume, derived}
	}
	return []string{derived}
}

func volumeName(d v1.ResourceDefinition) string {
	if stored := d.Props[propName]; stored != "" {
		return stored
	}
	return d.Name
}

// errNoVolume is returned for a volume that does not exist.
var errNoVolume = errors.New("no such volume")

// find returns the resource definition of a volume.
func (d *Driver) find(ctx context.Context, volume string) (v1.ResourceDefinition, error) {
	notFound := fmt.Errorf("%w: %s", errNoVolume, volume)
	for _, resource := range resourceNames(volume) {
		rd, err := d.cfg.API.ResourceDefinitions.Get(ctx, resource)
		switch {
		case client.IsNotFound(err): // try the next name
		case err != nil:
			return rd, err
		case d.checkOwned(rd) != nil:
			notFound = fmt.Errorf("%w: %w", errNoVolume, d.checkOwned(rd))
		case volumeName(rd) == volume:
			return rd, nil
		}
	}
	return v1.ResourceDefinition{}, notFound
}

// unusedResourceName returns the resource name for a new volume.
func (d *Driver) unusedResourceName(ctx context.Context, volume string) (string, error) {
	for _, resource := range resourceNames(volume) {
		rd, err := d.cfg.API.ResourceDefinitions.Get(ctx, resource)
		switch {
		case client.IsNotFound(err):
			return resource, nil
		case err != nil:
			return "", err
		case d.checkOwned(rd) != nil:
			return "", fmt.Errorf("%w; choose another name", d.checkOwned(rd))
		}
	}
	return "", fmt.Errorf("all possible resource names for volume %s are in use; choose another name", volume)
}

// List returns all Docker volumes.
func (d *Driver) List(ctx context.Context) ([]Volume, error) {
	all, err := d.cfg.API.ResourceDefinitions.List(ctx)
	if err != nil {
		return nil, err
	}
	mounted, err := d.mountPoints(ctx)
	if err != nil {
		return nil, err
	}
	out := []Volume{}
	for _, rd := range all {
		if d.checkOwned(rd) == nil {
			out = append(out, d.toVolume(rd, mounted))
		}
	}
	return out, nil
}

// Get returns one volume.
func (d *Driver) Get(ctx context.Context, volume string) (Volume, error) {
	rd, err := d.find(ctx, volume)
	if err != nil {
		return Volume{}, err
	}
	mounted, err := d.mountPoints(ctx)
	return d.toVolume(rd, mounted), err
}

func (d *Driver) toVolume(rd v1.ResourceDefinition, mounted []string) Volume {
	v := Volume{Name: volumeName(rd), Status: map[string]any{"resource": rd.Name}}
	if slices.Contains(mounted, d.mountPoint(rd.Name)) {
		v.Mountpoint = d.dataDir(rd.Name)
	}
	return v
}

// Create creates a volume. If that fails, it deletes the resource definition again.
func (d *Driver) Create(ctx context.Context, volume string, opts map[string]string) error {
	o, err := ParseOptions(d.cfg.Defaults, opts)
	if err != nil {
		return err
	}
	if _, err := d.find(ctx, volume); !errors.Is(err, errNoVolume) {
		return err
	}
	resource, err := d.unusedResourceName(ctx, volume)
	if err != nil {
		return err
	}
	rd := v1.ResourceDefinition{
		Name:              resource,
		ResourceGroupName: d.cfg.Groups[0],
		Props:             map[string]string{propIsDocker: "true", propFileSystem: o.FileSystem},
	}
	if rd.Name != volume {
		rd.Props[propName] = volume
	}
	if o.MkfsParams != "" {
		rd.Props[propMkfs] = o.MkfsParams
	}
	if o.MountOptions != "" {
		rd.Props[propMountOptions] = o.MountOptions
	}
	if _, err := d.cfg.API.ResourceDefinitions.Create(ctx,
		v1.ResourceDefinitionCreate{ResourceDefinition: &rd}); err != nil {
		return err
	}
	if err := d.createReplicas(ctx, rd.Name, o); err != nil {
		_, undoErr := d.cfg.API.ResourceDefinitions.Delete(ctx, rd.Name)
		return errors.Join(err, undoErr)
	}
	return nil
}

func (d *Driver) createReplicas(ctx context.Context, resource string, o Options) error {
	if _, err := d.cfg.API.VolumeDefinitions.Create(ctx, resource,
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: o.SizeKiB}}); err != nil {
		return err
	}
	if len(o.Nodes) == 0 {
		_, err := d.cfg.API.Resources.Autoplace(ctx, resource, v1.AutoPlaceRequest{
			SelectFilter:        &o.Filter,
			DisklessOnRemaining: o.DisklessOnRemaining,
		})
		return err
	}
	props := map[string]string{}
	if len(o.Filter.StoragePoolList) > 0 {
		props["StorPoolName"] = o.Filter.StoragePoolList[0]
	}
	var replicas []v1.ResourceCreate
	for _, n := range o.Nodes {
		replicas = append(replicas, v1.ResourceCreate{Resource: &v1.Resource{NodeName: n, Props: props}})
	}
	_, err := d.cfg.API.Resources.Create(ctx, resource, replicas)
	return err
}

// Remove deletes a volume and its data. It rejects a volume that is in use, instead of deleting it after its
// last container stops.
func (d *Driver) Remove(ctx context.Context, volume string) error {
	rd, err := d.find(ctx, volume)
	if err != nil {
		return err
	}
	defer d.lock(rd.Name)()
	mounted, err := d.mountPoints(ctx)
	if err != nil {
		return err
	}
	node := d.cfg.Node
	if !slices.Contains(mounted, d.mountPoint(rd.Name)) {
		if node, err = d.nodeUsing(ctx, rd.Name); err != nil {
			return err
		}
	}
	if node != "" {
		return fmt.Errorf("cannot delete volume %s: it is in use on node %s; stop the containers there first",
			volume, node)
	}
	_, err = d.cfg.API.ResourceDefinitions.Delete(ctx, rd.Name)
	return err
}
