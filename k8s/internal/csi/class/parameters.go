package class

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
	"k8s.io/apimachinery/pkg/api/resource"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/mount"
)

// ParameterNames returns the sorted names of all storage class parameters, in lower case.
func ParameterNames() []string { return slices.Sorted(maps.Keys(parameterSetters(Config{}))) }

// setter applies the value of one parameter to a class.
type setter func(*Class, string) error

// parameterSetters returns the setters of all storage class parameters by lower-case name. Parameter names are
// case-insensitive.
func parameterSetters(cfg Config) map[string]setter {
	return map[string]setter{
		"autoplace":       setPlaceCount,
		"placementcount":  setPlaceCount,
		"storagepool":     listParam(func(c *Class, v []string) { c.Filter.StoragePoolList = v }),
		"resourcegroup":   stringParam(func(c *Class, v string) { c.Group = v }),
		"layerlist":       setLayerList,
		"placementpolicy": setPlacementPolicy,
		"replicasonsame":  listParam(func(c *Class, v []string) { c.Filter.ReplicasOnSame = cfg.propertyKeys(v) }),
		"replicasondifferent": listParam(func(c *Class, v []string) {
			c.Filter.ReplicasOnDifferent = cfg.propertyKeys(v)
		}),
		"xreplicasondifferent": cfg.setXReplicasOnDifferent,
		"nodelist":             listParam(func(c *Class, v []string) { c.Nodes = v }),
		"clientlist":           listParam(func(c *Class, v []string) { c.Clients = v }),
		"donotplacewithregex":  setDoNotPlaceWithRegex,
		"disklessonremaining":  boolParam(func(c *Class, v bool) { c.Filter.DisklessOnRemaining = &v }),
		"disklessstoragepool":  listParam(setDisklessPools),
		"encryption":           boolParam(func(c *Class, v bool) { c.encrypted = v }),
		"fsopts":               stringParam(func(c *Class, v string) { c.FSOpts = v }),
		"mountopts":            stringParam(func(c *Class, v string) { c.MountOpts = v }),
		"postmountxfsopts":     setXFSCommands,
		"usepvcname":           boolParam(func(c *Class, v bool) { c.NameByClaim = v }),
		"sizekib":              withoutEffect("sizeKiB", "the claim determines the size; remove it"),
		"overprovision":        setOverProvision,
		"nfsservicename":       withoutEffect("nfsServiceName", "every shared volume has its own Service; remove it"),
		"nfsconfigtemplate":    setNFSConfigTemplate,
		"nfssquash":            setNFSSquash,
		"nfsrecoveryvolumesize": func(c *Class, v string) error {
			q, err := resource.ParseQuantity(v)
			if err != nil || q.Value() < minRecoveryVolumeBytes {
				return fmt.Errorf("%q is not a size of at least 64Mi", v)
			}
			c.NFS.RecoveryVolumeKiB = (q.Value() + 1023) / 1024
			return nil
		},
		"allowremotevolumeaccess": func(c *Class, v string) (err error) {
			c.Access, err = access.Parse(v)
			return err
		},
	}
}

func stringParam(set func(*Class, string)) setter {
	return func(c *Class, v string) error { set(c, v); return nil }
}

func listParam(set func(*Class, []string)) setter {
	return func(c *Class, v string) error {
		if list := splitList(v); len(list) > 0 {
			set(c, list)
		}
		return nil
	}
}

// splitList splits a list at spaces and commas. Existing storage classes use both.
func splitList(v string) []string {
	return strings.FieldsFunc(v, func(r rune) bool { return r == ' ' || r == ',' })
}

func boolParam(set func(*Class, bool)) setter {
	return func(c *Class, v string) error {
		b, err := parseBool(v)
		if err == nil {
			set(c, b)
		}
		return err
	}
}

func parseBool(v string) (bool, error) {
	b, err := strconv.ParseBool(v)
	if err != nil {
		return false, fmt.Errorf("%q must be true or false", v)
	}
	return b, nil
}

func setPlaceCount(c *Class, v string) error {
	if v == "" {
		return nil
	}
	n, err := strconv.ParseInt(v, 10, 32)
	if err != nil || n < 1 {
		return fmt.Errorf("%q must be a replica count of at least 1", v)
	}
	if other := c.Filter.PlaceCount; other != nil && int64(*other) != n {
		return fmt.Errorf("autoPlace and placementCount are the same setting but have different values "+
			"(%d and %d); specify only one", *other, n)
	}
	c.Filter.PlaceCount = new(v1.FlexInt(n))
	return nil
}

// setDisklessPools leaves out the default pool, so that naming it does not change the class's resource group.
func setDisklessPools(c *Class, pools []string) {
	if len(pools) > 1 || !strings.EqualFold(pools[0], "DfltDisklessStorPool") {
		c.Filter.StoragePoolDisklessList = pools
	}
}

func setXFSCommands(c *Class, v string) error {
	c.XFSCommands = v
	_, err := mount.XFSSettings(v)
	return err
}

func setOverProvision(c *Class, v string) error {
	factor, err := strconv.ParseFloat(v, 64)
	if err != nil || !(factor > 0 && factor <= 1e6) {
		return fmt.Errorf("%q must be a factor greater than 0, such as 1.5", v)
	}
	c.OverProvision = factor
	return nil
}

func setLayerList(c *Class, v string) error {
	known := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage, v1.LayerTypeLuks, v1.LayerTypeNvme,
		v1.LayerTypeCache, v1.LayerTypeWritecache}
	var out []v1.LayerType
	for _, w := range splitList(v) {
		l := v1.LayerType(strings.ToUpper(w))
		if !slices.Contains(known, l) {
			return fmt.Errorf("layer %q is not supported in a storage class; valid layers are %s",
				w, strings.ToLower(strings.Join(layerNames(known), ", ")))
		}
		out = append(out, l)
	}
	if len(out) == 0 || out[len(out)-1] != v1.LayerTypeStorage {
		return fmt.Errorf("%q does not end with storage", v)
	}
	c.Layers, c.Filter.LayerStack = out, layerNames(out)
	return nil
}

func setPlacementPolicy(c *Class, v string) error {
	c.policy = strings.ToLower(v)
	switch c.policy {
	case "followtopology":
		c.FollowTopology = true
	case "autoplace":
		c.IgnoreTopology = true
	case "autoplacetopology", "balanced", "manual", "": // valid
	default:
		return fmt.Errorf("unknown policy %q; valid policies are AutoPlaceTopology, AutoPlace, FollowTopology, "+
			"Balanced, Manual", v)
	}
	return nil
}

func setDoNotPlaceWithRegex(c *Class, v string) error {
	if _, err := regexp.Compile(v); err != nil {
		return fmt.Errorf("%q is not a regular expression: %w", v, err)
	}
	c.Filter.NotPlaceWithRscRegex = &v
	return nil
}

// propertyKeys converts topology keys to the keys of storage node properties. A name that starts with "Aux/"
// is already a property key.
func (cfg Config) propertyKeys(names []string) []string {
	out := make([]string, len(names))
	for i, n := range names {
		out[i] = cfg.propertyKey(n)
	}
	return out
}

func (cfg Config) propertyKey(name string) string {
	if strings.HasPrefix(name, "Aux/") {
		return name
	}
	return cfg.TopologyPrefix + "/" + name
}

func (cfg Config) setXReplicasOnDifferent(c *Class, v string) error {
	var in map[string]int64
	if err := yaml.Unmarshal([]byte(v), &in); err != nil || len(in) == 0 {
		return fmt.Errorf("%q is not a map of topology keys to numbers, such as \"topology.kubernetes.io/zone: 2\"", v)
	}
	c.Filter.XReplicasOnDifferentMap = map[string]v1.FlexInt{}
	for k, n := range in {
		c.Filter.XReplicasOnDifferentMap[cfg.propertyKey(k)] = v1.FlexInt(n)
	}
	return nil
}

// setLimit sets an I/O limit in bytes per second (rbps, wbps) or operations per second (riops, wiops).
func (c *Class) setLimit(key, v string) error {
	throttle := map[string]string{"rbps": "read", "wbps": "write", "riops": "read_iops", "wiops": "write_iops"}
	name, ok := throttle[strings.TrimPrefix(key, qosPrefix)]
	if !ok {
		return fmt.Errorf("unknown limit; valid limits are rbps, wbps, riops and wiops")
	}
	q, err := resource.ParseQuantity(v)
	if err != nil || q.Value() < 0 {
		return fmt.Errorf("%q is not a number such as 500 or 20Mi", v)
	}
	c.IOLimits["Aux/"+key] = v
	c.IOLimits["sys/fs/blkio_throttle_"+name] = strconv.FormatInt(q.Value(), 10)
	return nil
}
