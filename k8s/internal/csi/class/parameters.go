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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/mount"
)

// Names are those of all parameters, in lower case and in order.
func Names() []string { return slices.Sorted(maps.Keys(parameters(Config{}))) }

// setter takes over the value of one parameter.
type setter func(*Class, string) error

// parameters are those of storage classes, in lower case: their case does not count.
func parameters(cfg Config) map[string]setter {
	nowhere := func(*Class, string) error { return nil }
	return map[string]setter{
		"autoplace":            placeCount,
		"placementcount":       placeCount,
		"storagepool":          words(func(c *Class, v []string) { c.Filter.StoragePoolList = v }),
		"resourcegroup":        text(func(c *Class, v string) { c.Group = v }),
		"layerlist":            layerList,
		"placementpolicy":      placementPolicy,
		"replicasonsame":       words(func(c *Class, v []string) { c.Filter.ReplicasOnSame = cfg.properties(v) }),
		"replicasondifferent":  words(func(c *Class, v []string) { c.Filter.ReplicasOnDifferent = cfg.properties(v) }),
		"xreplicasondifferent": cfg.atMostOnDifferent,
		"nodelist":             words(func(c *Class, v []string) { c.Nodes = v }),
		"clientlist":           words(func(c *Class, v []string) { c.Clients = v }),
		"donotplacewithregex":  doNotPlaceWith,
		"disklessonremaining":  yes(func(c *Class, v bool) { c.Filter.DisklessOnRemaining = &v }),
		"disklessstoragepool":  nowhere, // the controller knows the node's own
		"encryption":           yes(func(c *Class, v bool) { c.encrypted = v }),
		"fsopts":               text(func(c *Class, v string) { c.FSOpts = v }),
		"mountopts":            text(func(c *Class, v string) { c.MountOpts = v }),
		"postmountxfsopts":     xfsSettings,
		"usepvcname":           yes(func(c *Class, v bool) { c.NameByClaim = v }),
		"sizekib":              nowhere, // the claim says the size
		"overprovision":        overProvision,
		"nfsservicename":       nowhere, // every shared volume has a service of its own
		"nfsconfigtemplate":    nfsConfig,
		"nfssquash":            nfsSquash,
		"nfsrecoveryvolumesize": func(c *Class, v string) error {
			q, err := resource.ParseQuantity(v)
			if err != nil || q.Value() < leastState {
				return fmt.Errorf("%q is not a size of at least 64Mi", v)
			}
			c.NFS.StateKiB = (q.Value() + 1023) / 1024
			return nil
		},
		"allowremotevolumeaccess": func(c *Class, v string) (err error) {
			c.Access, err = access.Parse(v)
			return err
		},
	}
}

func text(set func(*Class, string)) setter {
	return func(c *Class, v string) error { set(c, v); return nil }
}

func words(set func(*Class, []string)) setter {
	return func(c *Class, v string) error {
		if list := split(v); len(list) > 0 {
			set(c, list)
		}
		return nil
	}
}

// split takes spaces and commas: both are in use.
func split(v string) []string {
	return strings.FieldsFunc(v, func(r rune) bool { return r == ' ' || r == ',' })
}

func yes(set func(*Class, bool)) setter {
	return func(c *Class, v string) error {
		b, err := strconv.ParseBool(v)
		if err != nil {
			return fmt.Errorf("%q is neither true nor false", v)
		}
		set(c, b)
		return nil
	}
}

func placeCount(c *Class, v string) error {
	if v == "" {
		return nil
	}
	n, err := strconv.ParseInt(v, 10, 32)
	if err != nil || n < 1 {
		return fmt.Errorf("%q is not a number of replicas, at least 1", v)
	}
	if other := c.Filter.PlaceCount; other != nil && int64(*other) != n {
		return fmt.Errorf("it is %d, but autoPlace or placementCount is also given as %d; keep one of them", n, *other)
	}
	c.Filter.PlaceCount = new(v1.FlexInt(n))
	return nil
}

func xfsSettings(c *Class, v string) error {
	c.XFSCommands = v
	_, err := mount.XFSSettings(v)
	return err
}

func overProvision(c *Class, v string) error {
	factor, err := strconv.ParseFloat(v, 64)
	if err != nil || !(factor > 0 && factor <= 1e6) {
		return fmt.Errorf("%q is not a factor above 0, such as 1.5", v)
	}
	c.OverProvision = factor
	return nil
}

func layerList(c *Class, v string) error {
	known := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage, v1.LayerTypeLuks, v1.LayerTypeNvme, v1.LayerTypeCache, v1.LayerTypeWritecache}
	var out []v1.LayerType
	for _, w := range split(v) {
		l := v1.LayerType(strings.ToUpper(w))
		if !slices.Contains(known, l) {
			return fmt.Errorf("unknown layer %q; known are %s", w, strings.ToLower(strings.Join(texts(known), ", ")))
		}
		out = append(out, l)
	}
	if len(out) == 0 || out[len(out)-1] != v1.LayerTypeStorage {
		return fmt.Errorf("%q does not end with storage", v)
	}
	c.Layers, c.Filter.LayerStack = out, texts(out)
	return nil
}

func placementPolicy(c *Class, v string) error {
	switch strings.ToLower(v) {
	case "autoplace":
		c.Anywhere = true
	case "autoplacetopology", "followtopology", "balanced", "manual", "":
	default:
		return fmt.Errorf("unknown policy %q; known are AutoPlaceTopology, AutoPlace, FollowTopology, Balanced, Manual", v)
	}
	return nil
}

func doNotPlaceWith(c *Class, v string) error {
	if _, err := regexp.Compile(v); err != nil {
		return fmt.Errorf("%q is not a regular expression: %w", v, err)
	}
	c.Filter.NotPlaceWithRscRegex = &v
	return nil
}

// properties puts the property namespace before names that have none.
func (cfg Config) properties(names []string) []string {
	out := make([]string, len(names))
	for i, n := range names {
		out[i] = cfg.property(n)
	}
	return out
}

func (cfg Config) property(name string) string {
	if strings.HasPrefix(name, "Aux/") {
		return name
	}
	return cfg.Namespace + "/" + name
}

func (cfg Config) atMostOnDifferent(c *Class, v string) error {
	var in map[string]int64
	if err := yaml.Unmarshal([]byte(v), &in); err != nil || len(in) == 0 {
		return fmt.Errorf("%q is not a map of topology keys to numbers, such as \"topology.kubernetes.io/zone: 2\"", v)
	}
	c.Filter.XReplicasOnDifferentMap = map[string]v1.FlexInt{}
	for k, n := range in {
		c.Filter.XReplicasOnDifferentMap[cfg.property(k)] = v1.FlexInt(n)
	}
	return nil
}

// limit takes a limit of I/O: bytes (rbps, wbps) or operations (riops, wiops) a second.
func (c *Class) limit(key, v string) error {
	throttle := map[string]string{"rbps": "read", "wbps": "write", "riops": "read_iops", "wiops": "write_iops"}
	name, ok := throttle[strings.TrimPrefix(key, qos)]
	if !ok {
		return fmt.Errorf("unknown limit; known are rbps, wbps, riops and wiops")
	}
	q, err := resource.ParseQuantity(v)
	if err != nil || q.Value() < 0 {
		return fmt.Errorf("%q is not a number such as 500 or 20Mi", v)
	}
	c.Limits["Aux/"+key] = v
	c.Limits["sys/fs/blkio_throttle_"+name] = strconv.FormatInt(q.Value(), 10)
	return nil
}
