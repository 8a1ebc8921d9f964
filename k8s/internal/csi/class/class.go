// Package class parses the parameters of storage classes, volume attributes classes and volume snapshot
// classes, and derives the resource group of a storage class.
//
// The package performs no I/O. Existing storage classes must keep working, so no parameter may change its
// meaning.
package class

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// Class holds the parsed parameters of a storage class.
type Class struct {
	// Group is the resource group of the class's volumes.
	Group string
	// Filter constrains the placement of replicas. Only the fields that the parameters specify are set.
	Filter v1.AutoSelectFilter
	// Props are the properties of the resource group. Limits are the I/O limits, which are set on each
	// volume.
	Props, IOLimits map[string]string
	Layers          []v1.LayerType
	Access          access.Policy
	// Nodes get a diskful replica and Clients a diskless replica. If either is set, automatic placement is
	// disabled.
	Nodes, Clients []string
	// IgnoreTopology disables the preference for the node that Kubernetes has selected.
	IgnoreTopology bool
	// FollowTopology places all replicas, not only the first, in the topologies that Kubernetes prefers.
	FollowTopology bool
	// FSOpts are passed to mkfs, and MountOpts (comma-separated) to mount. XFSCommands are run with xfs_io
	// after each mount.
	FSOpts, MountOpts, XFSCommands string
	// ClaimNamespace and ClaimName identify the volume's claim, if it is known.
	ClaimNamespace, ClaimName string
	// NameByClaim names the volume after its claim.
	NameByClaim bool
	// OverProvision limits the reported capacity to this multiple of the pool size. 0 means no limit.
	OverProvision float64
	// NFS configures the export of a ReadWriteMany file system.
	NFS NFS

	encrypted bool
	policy    string
	// ineffective describes the parameters that never have an effect.
	ineffective []string
}

// Config holds the driver's settings that affect the parsing of classes.
type Config struct {
	// TopologyPrefix is the prefix that turns a topology key into the key of a storage node property.
	TopologyPrefix string
	// Access is the default remote access policy.
	Access access.Policy
}

const (
	driverPrefix      = handle.Driver + "/"
	propertyPrefix    = "property." + handle.Driver + "/"
	drbdPrefix        = "DrbdOptions/"
	qosPrefix         = "qos.linbit.com/"
	claimNameKey      = "csi.storage.k8s.io/pvc/name"
	claimNamespaceKey = "csi.storage.k8s.io/pvc/namespace"
)

// Parse parses the parameters of a storage class.
func Parse(cfg Config, params map[string]string) (Class, error) {
	c := Class{
		Props:          map[string]string{},
		IOLimits:       map[string]string{},
		NFS:            NFS{Squash: "no_root_squash", RecoveryVolumeKiB: 300 << 10},
		Layers:         []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
		ClaimName:      params[claimNameKey],
		ClaimNamespace: params[claimNamespaceKey],
	}
	known := parameterSetters(cfg)
	for _, key := range slices.Sorted(maps.Keys(params)) {
		if err := c.setParameter(known, key, params[key]); err != nil {
			return Class{}, fmt.Errorf("parameter %s: %w", key, err)
		}
	}
	if err := c.resolve(cfg); err != nil {
		return Class{}, err
	}
	return c, nil
}

func (c *Class) setParameter(known map[string]setter, key, value string) error {
	switch {
	case strings.HasPrefix(key, drbdPrefix):
		c.Props[key] = value
		return nil
	case strings.HasPrefix(key, propertyPrefix):
		c.Props[strings.TrimPrefix(key, propertyPrefix)] = value
		return nil
	case strings.HasPrefix(key, qosPrefix):
		return c.setLimit(key, value)
	}
	name := strings.TrimPrefix(key, driverPrefix)
	if strings.Contains(name, "/") {
		return c.checkForeign(known, key)
	}
	set, ok := known[strings.ToLower(name)]
	if !ok {
		return fmt.Errorf("unknown parameter; valid parameters are %s",
			strings.Join(slices.Sorted(maps.Keys(known)), ", "))
	}
	return set(c, value)
}

// resolve derives the settings that depend on other parameters, and rejects contradictions.
func (c *Class) resolve(cfg Config) error {
	if c.encrypted && !slices.Contains(c.Layers, v1.LayerTypeLuks) {
		at := len(c.Layers) - 1
		c.Layers = slices.Insert(slices.Clone(c.Layers), at, v1.LayerTypeLuks)
		c.Filter.LayerStack = layerNames(c.Layers)
	}
	remoteAccess := c.SupportsRemoteAccess()
	switch {
	case !remoteAccess:
		c.Access = access.Local()
	case c.Access != nil: // the class overrides the default
	case cfg.Access != nil:
		c.Access = cfg.Access
	default:
		c.Access = access.Anywhere()
	}
	if !remoteAccess && len(c.Clients) > 0 {
		return fmt.Errorf("parameter clientList: volumes with the layers %s cannot be used without a local replica; "+
			"add drbd to layerList", strings.Join(layerNames(c.Layers), " "))
	}
	severalReplicas := c.Filter.PlaceCount != nil && *c.Filter.PlaceCount > 1
	if !remoteAccess && (severalReplicas || len(c.Nodes) > 1) {
		return fmt.Errorf("parameter autoPlace: volumes with the layers %s are not replicated, "+
			"so there can be only one replica; add drbd to layerList", strings.Join(layerNames(c.Layers), " "))
	}
	if n := c.Filter.PlaceCount; n != nil && len(c.Nodes) > 0 && int(*n) > len(c.Nodes) {
		return fmt.Errorf("parameter autoPlace: %d replicas do not fit on the %d nodes of nodeList; add nodes to it, "+
			"or remove autoPlace", *n, len(c.Nodes))
	}
	if c.Group != "" {
		return nil
	}
	settings, err := json.Marshal(c.NewGroup())
	if err != nil {
		return fmt.Errorf("cannot compute the name of the resource group: %w", err)
	}
	c.Group = generatedGroupPrefix + handle.HashUUID(handle.Driver, string(settings))
	return nil
}

const generatedGroupPrefix = "sc-"

// HasGeneratedGroup reports whether the name of the resource group is derived from the class's settings,
// instead of being given as a parameter.
func (c Class) HasGeneratedGroup() bool { return strings.HasPrefix(c.Group, generatedGroupPrefix) }

// NewGroup returns the resource group to create for the class.
func (c Class) NewGroup() v1.ResourceGroup {
	f := c.Filter
	if f.PlaceCount == nil && !c.HasManualPlacement() {
		f.PlaceCount = new(v1.FlexInt(1))
	}
	if f.LayerStack == nil {
		f.LayerStack = layerNames(c.Layers)
	}
	return v1.ResourceGroup{Name: c.Group, Props: c.Props, SelectFilter: &f}
}

// SupportsRemoteAccess reports whether nodes without a replica can use the volume. Only such volumes can have
// several replicas.
func (c Class) SupportsRemoteAccess() bool {
	return slices.Contains(c.Layers, v1.LayerTypeDrbd) || slices.Contains(c.Layers, v1.LayerTypeNvme)
}

// HasManualPlacement reports whether the class lists the nodes explicitly.
func (c Class) HasManualPlacement() bool { return len(c.Nodes)+len(c.Clients) > 0 }

// GroupChanges returns the modification that makes an existing resource group match the class, or nil if none
// is needed. It compares only the settings that the parameters specify. A property that has a different value
// in the group is an error, because the group's existing volumes inherit it.
func (c Class) GroupChanges(g v1.ResourceGroup) (*v1.ResourceGroupModify, error) {
	m := v1.ResourceGroupModify{OverrideProps: map[string]string{}}
	for k, want := range c.Props {
		switch have, ok := g.Props[k]; {
		case !ok:
			m.OverrideProps[k] = want
		case have != want:
			return nil, fmt.Errorf("resource group %q has the property %s=%s, but the storage class specifies %s; "+
				"change one of them, or use another resource group", g.Name, k, have, want)
		}
	}
	var have v1.AutoSelectFilter
	if g.SelectFilter != nil {
		have = *g.SelectFilter
	}
	changed, err := changesFilter(have, c.Filter)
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

// changesFilter reports whether applying overlay to have would change any field.
func changesFilter(have, overlay v1.AutoSelectFilter) (bool, error) {
	var haveFields, overlayFields map[string]any
	for _, x := range []struct {
		from v1.AutoSelectFilter
		to   *map[string]any
	}{{have, &haveFields}, {overlay, &overlayFields}} {
		data, err := json.Marshal(x.from)
		if err != nil {
			return false, fmt.Errorf("cannot compare the filters of a resource group: %w", err)
		}
		if err := json.Unmarshal(data, x.to); err != nil {
			return false, fmt.Errorf("cannot compare the filters of a resource group: %w", err)
		}
	}
	for k, v := range overlayFields {
		if fmt.Sprint(haveFields[k]) != fmt.Sprint(v) {
			return true, nil
		}
	}
	return false, nil
}

func layerNames(layers []v1.LayerType) []string {
	out := make([]string, len(layers))
	for i, l := range layers {
		out[i] = string(l)
	}
	return out
}
