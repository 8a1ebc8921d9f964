package cli

import (
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// DeclareSelectOptions declares the options that select nodes and pools. count, layers and providers are the
// names of the options for the replica count, the layers and the providers. An option with an empty name is
// not declared.
func DeclareSelectOptions(s *args.Spec, count, layers, providers string) {
	if count != "" {
		s.Opt(count, "number of replicas: N, +N to add N replicas, or max for all nodes").Metavar("REPLICA_COUNT")
	}
	if layers != "" {
		s.Opt(layers, "comma-separated layers from top to bottom, such as drbd,luks,storage")
	}
	if providers != "" {
		s.Opt(providers, "comma-separated providers that may be used, such as lvm,zfs_thin")
	}
	s.Opt("--storage-pool,-s", "storage pools to use; an empty list clears the setting").ZeroOrMore()
	s.Opt("--diskless-storage-pool", "diskless storage pools to use; an empty list clears the setting").ZeroOrMore()
	s.Opt("--do-not-place-with", "avoid nodes that have one of these resources").ZeroOrMore().Metavar("RESOURCE_NAME")
	s.Opt("--do-not-place-with-regex", "avoid nodes that have a resource whose name matches this regular expression").
		Optional().Metavar("RESOURCE_REGEX")
	s.Opt("--replicas-on-same", "place on nodes with the same value of these Aux properties").ZeroOrMore().
		Metavar("AUX_PROPERTY")
	s.Opt("--replicas-on-different", "place on nodes with different values of these Aux properties").ZeroOrMore().
		Metavar("AUX_PROPERTY")
	s.Opt("--x-replicas-on-different", "pairs of an Aux property and the number of replicas allowed per value").
		ZeroOrMore().Metavar("AUX_PROPERTY N")
	s.Opt("--diskless-on-remaining", "create diskless replicas on all other nodes; false disables this").Optional().
		Choose("true", "false").IgnoreCase()
}

// SelectFilter reads the options that DeclareSelectOptions declared. Absent options are omitted from the filter, so
// that the controller keeps their current values.
func (c *Call) SelectFilter(count string) (*v1.AutoSelectFilter, error) {
	f := &v1.AutoSelectFilter{}
	if err := c.setPlaceCount(f, count); err != nil {
		return nil, err
	}
	list := func(dest string, dst *[]string) {
		if c.Args.Given(dest) {
			*dst = append([]string{}, c.Args.List(dest)...)
		}
	}
	list("storage-pool", &f.StoragePoolList)
	list("diskless-storage-pool", &f.StoragePoolDisklessList)
	list("do-not-place-with", &f.NotPlaceWithRsc)
	if c.Args.Given("do-not-place-with-regex") {
		re := c.Args.Str("do-not-place-with-regex")
		f.NotPlaceWithRscRegex = &re
	}
	list("replicas-on-same", &f.ReplicasOnSame)
	list("replicas-on-different", &f.ReplicasOnDifferent)
	addAuxPrefix(f.ReplicasOnSame)
	addAuxPrefix(f.ReplicasOnDifferent)
	if err := c.setXReplicasOnDifferent(f); err != nil {
		return nil, err
	}
	if c.Args.Given("diskless-on-remaining") {
		on := c.Args.Str("diskless-on-remaining") != "false"
		f.DisklessOnRemaining = &on
	}
	return f, c.setLayersAndProviders(f)
}

func (c *Call) setPlaceCount(f *v1.AutoSelectFilter, dest string) error {
	if !c.Args.Given(dest) {
		return nil
	}
	text := c.Args.Str(dest)
	n := v1.FlexInt(-1)
	if text == "max" || text == "all" {
		f.PlaceCount = &n
		return nil
	}
	digits, additional := strings.CutPrefix(text, "+")
	v, err := strconv.ParseInt(digits, 10, 32)
	if err != nil || v < 0 {
		return Usagef("Error: --%s: '%s' is not a valid replica count; use N, +N, max or all", dest, text)
	}
	n = v1.FlexInt(v)
	if additional {
		f.AdditionalPlaceCount = &n
	} else {
		f.PlaceCount = &n
	}
	return nil
}

func addAuxPrefix(keys []string) {
	for i, k := range keys {
		if k != "" && !strings.HasPrefix(k, "Aux/") {
			keys[i] = "Aux/" + k
		}
	}
}

func (c *Call) setXReplicasOnDifferent(f *v1.AutoSelectFilter) error {
	if !c.Args.Given("x-replicas-on-different") {
		return nil
	}
	pairs := c.Args.List("x-replicas-on-different")
	if len(pairs)%2 != 0 {
		return Usagef("Error: --x-replicas-on-different needs pairs of a property and a number")
	}
	f.XReplicasOnDifferentMap = map[string]v1.FlexInt{}
	for i := 0; i < len(pairs); i += 2 {
		n, err := strconv.ParseInt(pairs[i+1], 10, 32)
		if err != nil {
			return Usagef("Error: --x-replicas-on-different: '%s' is not a number", pairs[i+1])
		}
		key := []string{pairs[i]}
		addAuxPrefix(key)
		f.XReplicasOnDifferentMap[key[0]] = v1.FlexInt(n)
	}
	return nil
}

// providerNames returns the names that --providers accepts.
func providerNames() []string {
	var out []string
	for _, k := range capability.Pools(0) {
		out = append(out, string(k.Kind))
	}
	return out
}

func (c *Call) setLayersAndProviders(f *v1.AutoSelectFilter) error {
	layers, err := c.ParseLayers("layer-list")
	if err != nil {
		return err
	}
	if layers != nil {
		f.LayerStack = []string{}
		for _, l := range layers {
			f.LayerStack = append(f.LayerStack, string(l))
		}
	}
	if !c.Args.Given("providers") {
		return nil
	}
	f.ProviderList = []string{}
	for name := range strings.SplitSeq(c.Args.Str("providers"), ",") {
		if name = strings.ToUpper(strings.TrimSpace(name)); name == "" {
			continue
		}
		if !HasFlag(providerNames(), name) {
			return Usagef("Error: Storage provider '%s' not valid. Possible storage providers: %s",
				name, strings.Join(providerNames(), ","))
		}
		f.ProviderList = append(f.ProviderList, name)
	}
	return nil
}
