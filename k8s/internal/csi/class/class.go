// Package class reads the parameters of storage classes: what a volume shall be
// like, and the resource group that says so to the controller.
//
// The package is pure. Existing storage classes go on as they are, so no parameter
// changes its meaning here.
package class

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// Class is what the parameters say.
type Class struct {
	// Group is the resource group of the class's volumes.
	Group string
	// Filter says where replicas go. Only what the parameters name is set.
	Filter v1.AutoSelectFilter
	// Props are the group's properties, Limits those of every volume.
	Props, Limits map[string]string
	Layers        []v1.LayerType
	Access        access.Policy
	// Nodes get a replica with a disk, Clients one without; then nothing is placed
	// automatically.
	Nodes, Clients []string
	// Anywhere tells not to prefer the node that Kubernetes has chosen.
	Anywhere bool
	// FSOpts are for mkfs, MountOpts (with commas) for mount, XFSCommands for xfs_io after
	// each mount.
	FSOpts, MountOpts, XFSCommands string
	// ClaimNamespace and ClaimName are those of the volume's claim, if they are known.
	ClaimNamespace, ClaimName string
	// NameByClaim gives the volume the name of its claim.
	NameByClaim bool
	// OverProvision limits the capacity that is reported to so many times the size of the pools; 0 is no limit.
	OverProvision float64
	// NFS is how the volume is served if several nodes use it at once.
	NFS NFS

	encrypted bool
}

// Config is what the driver's administrator has set.
type Config struct {
	// Namespace is put before topology keys that are no properties' names.
	Namespace string
	// Access is the policy of classes that name none.
	Access access.Policy
}

const (
	own        = handle.Driver + "/"
	property   = "property." + handle.Driver + "/"
	drbd       = "DrbdOptions/"
	qos        = "qos.linbit.com/"
	claimName  = "csi.storage.k8s.io/pvc/name"
	claimSpace = "csi.storage.k8s.io/pvc/namespace"
)

// Parse reads the parameters of a storage class.
func Parse(cfg Config, params map[string]string) (Class, error) {
	c := Class{Props: map[string]string{}, Limits: map[string]string{}, NFS: NFS{Squash: "no_root_squash", StateKiB: 300 << 10}, Layers: []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
		ClaimName: params[claimName], ClaimNamespace: params[claimSpace]}
	known := parameters(cfg)
	for _, key := range slices.Sorted(maps.Keys(params)) {
		if err := c.read(known, key, params[key]); err != nil {
			return Class{}, fmt.Errorf("parameter %s: %w", key, err)
		}
	}
	if err := c.settle(cfg); err != nil {
		return Class{}, err
	}
	return c, nil
}

func (c *Class) read(known map[string]setter, key, value string) error {
	switch {
	case strings.HasPrefix(key, drbd):
		c.Props[key] = value
		return nil
	case strings.HasPrefix(key, property):
		c.Props[strings.TrimPrefix(key, property)] = value
		return nil
	case strings.HasPrefix(key, qos):
		return c.limit(key, value)
	}
	plain := strings.TrimPrefix(key, own)
	if strings.Contains(plain, "/") {
		return nil // somebody else's
	}
	set, ok := known[strings.ToLower(plain)]
	if !ok {
		return fmt.Errorf("unknown; known are %s", strings.Join(slices.Sorted(maps.Keys(known)), ", "))
	}
	return set(c, value)
}

// settle fills in what follows from the other parameters.
func (c *Class) settle(cfg Config) error {
	if c.encrypted && !slices.Contains(c.Layers, v1.LayerTypeLuks) {
		at := len(c.Layers) - 1
		c.Layers = slices.Insert(slices.Clone(c.Layers), at, v1.LayerTypeLuks)
		c.Filter.LayerStack = texts(c.Layers)
	}
	remote := c.Remote()
	switch {
	case !remote:
		c.Access = access.Local()
	case c.Access != nil:
	case cfg.Access != nil:
		c.Access = cfg.Access
	default:
		c.Access = access.Anywhere()
	}
	if !remote && len(c.Clients) > 0 {
		return fmt.Errorf("parameter clientList: volumes of the layers %s cannot be used without a replica; add drbd to layerList", strings.Join(texts(c.Layers), " "))
	}
	if n := c.Filter.PlaceCount; !remote && (n != nil && *n > 1 || len(c.Nodes) > 1) {
		return fmt.Errorf("parameter autoPlace: volumes of the layers %s are not replicated, so there can be one copy only; add drbd to layerList", strings.Join(texts(c.Layers), " "))
	}
	if n := c.Filter.PlaceCount; n != nil && len(c.Nodes) > 0 && int(*n) > len(c.Nodes) {
		return fmt.Errorf("parameter autoPlace: %d replicas do not fit on the %d nodes of nodeList; add nodes to it, or remove autoPlace", *n, len(c.Nodes))
	}
	if c.Group != "" {
		return nil
	}
	settings, err := json.Marshal(c.NewGroup())
	if err != nil {
		return fmt.Errorf("name the resource group: %w", err)
	}
	c.Group = "sc-" + handle.Hashed(handle.Driver, string(settings))
	return nil
}

// NewGroup is the resource group when there is none yet.
func (c Class) NewGroup() v1.ResourceGroup {
	f := c.Filter
	if f.PlaceCount == nil && !c.Manual() {
		f.PlaceCount = new(v1.FlexInt(1))
	}
	if f.LayerStack == nil {
		f.LayerStack = texts(c.Layers)
	}
	return v1.ResourceGroup{Name: c.Group, Props: c.Props, SelectFilter: &f}
}

// Remote tells whether nodes without a replica can use the volume, and whether there can
// be several replicas.
func (c Class) Remote() bool {
	return slices.Contains(c.Layers, v1.LayerTypeDrbd) || slices.Contains(c.Layers, v1.LayerTypeNvme)
}

// Manual tells whether the class names the nodes.
func (c Class) Manual() bool { return len(c.Nodes)+len(c.Clients) > 0 }

// Complete gives what an existing group lacks, nil for nothing. Only what the
// parameters name is compared. A property that has another value is refused: volumes
// that others have made depend on it.
func (c Class) Complete(g v1.ResourceGroup) (*v1.ResourceGroupModify, error) {
	m := v1.ResourceGroupModify{OverrideProps: map[string]string{}}
	for k, want := range c.Props {
		switch have, ok := g.Props[k]; {
		case !ok:
			m.OverrideProps[k] = want
		case have != want:
			return nil, fmt.Errorf("resource group %q has the property %s=%s, and the storage class says %s; change one of them, or use another resource group", g.Name, k, have, want)
		}
	}
	var have v1.AutoSelectFilter
	if g.SelectFilter != nil {
		have = *g.SelectFilter
	}
	changed, err := adds(have, c.Filter)
	if err != nil {
		return nil, err
	}
	if changed {
		m.SelectFilter = &c.Filter
	}
	if !changed && len(m.OverrideProps) == 0 {
		return nil, nil
	}
	return &m, nil
}

// adds tells whether a filter that is laid over another one changes anything.
func adds(have, over v1.AutoSelectFilter) (bool, error) {
	var was, is map[string]any
	for _, x := range []struct {
		from v1.AutoSelectFilter
		to   *map[string]any
	}{{have, &was}, {over, &is}} {
		data, err := json.Marshal(x.from)
		if err != nil {
			return false, fmt.Errorf("compare the filters of a resource group: %w", err)
		}
		if err := json.Unmarshal(data, x.to); err != nil {
			return false, fmt.Errorf("compare the filters of a resource group: %w", err)
		}
	}
	for k, v := range is {
		if fmt.Sprint(was[k]) != fmt.Sprint(v) {
			return true, nil
		}
	}
	return false, nil
}

func texts(layers []v1.LayerType) []string {
	out := make([]string, len(layers))
	for i, l := range layers {
		out[i] = string(l)
	}
	return out
}
