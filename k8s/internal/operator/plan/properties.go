package plan

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/nodename"
)

// TopologyProps returns the topology properties that every node gets. They are used to place both volumes and
// pods.
func TopologyProps(n *corev1.Node) map[string]string {
	out := map[string]string{"Aux/topology/linbit.com/hostname": nodename.Short(n.Name)}
	for _, l := range []string{corev1.LabelHostname, corev1.LabelTopologyRegion, corev1.LabelTopologyZone} {
		if v := n.Labels[l]; v != "" {
			out["Aux/topology/"+l] = v
		}
	}
	return out
}

// ResolveProps returns the values of properties for a node.
func ResolveProps(props []v1.NodeProperty, n *corev1.Node) (map[string]string, error) {
	out := map[string]string{}
	for _, p := range props {
		if err := resolveProp(out, p, n); err != nil {
			return nil, fmt.Errorf("property %s: %w", p.Name, err)
		}
	}
	return out, nil
}

func resolveProp(out map[string]string, p v1.NodeProperty, n *corev1.Node) error {
	if p.ExpandFrom != nil {
		return expandProp(out, p, n)
	}
	v := p.Value
	if p.ValueFrom != nil {
		found, err := fieldValues(p.ValueFrom.NodeFieldRef, n)
		if err != nil {
			return err
		}
		v = found[""]
	}
	if v != "" || !p.Optional {
		out[p.Name] = v
	}
	return nil
}

func expandProp(out map[string]string, p v1.NodeProperty, n *corev1.Node) error {
	e := p.ExpandFrom
	if !strings.Contains(e.NodeFieldRef, "*") {
		return fmt.Errorf("field expandFrom.nodeFieldRef: %q has no wildcard *; use valueFrom for a single field",
			e.NodeFieldRef)
	}
	if e.NameTemplate != "" && e.Delimiter != "" {
		return fmt.Errorf("fields nameTemplate and delimiter are mutually exclusive: " +
			"the first creates a property per match, the second joins all matches")
	}
	found, err := fieldValues(e.NodeFieldRef, n)
	if err != nil {
		return err
	}
	var all []string
	for _, match := range slices.Sorted(maps.Keys(found)) {
		replacer := strings.NewReplacer("$1", match, "$2", found[match])
		v := found[match]
		if e.ValueTemplate != "" {
			v = replacer.Replace(e.ValueTemplate)
		}
		if e.NameTemplate != "" {
			out[p.Name+replacer.Replace(e.NameTemplate)] = v
		}
		all = append(all, v)
	}
	if joined := strings.Join(all, e.Delimiter); e.NameTemplate == "" && (joined != "" || !p.Optional) {
		out[p.Name] = joined
	}
	return nil
}

var fieldRefPattern = regexp.MustCompile(`^metadata\.(labels|annotations)\['([^']+)'\]$`)

// fieldValues returns the values of a node field, keyed by the text that the wildcard matched. Without a
// wildcard, the key is "".
func fieldValues(ref string, n *corev1.Node) (map[string]string, error) {
	if ref == "metadata.name" {
		return map[string]string{"": n.Name}, nil
	}
	m := fieldRefPattern.FindStringSubmatch(ref)
	if m == nil {
		return nil, fmt.Errorf("%q is not a supported node field; use metadata.name, "+
			"metadata.labels['KEY'] or metadata.annotations['KEY']", ref)
	}
	source := n.Labels
	if m[1] == "annotations" {
		source = n.Annotations
	}
	before, after, hasWildcard := strings.Cut(m[2], "*")
	if !hasWildcard {
		return map[string]string{"": source[m[2]]}, nil
	}
	out := map[string]string{}
	for k, v := range source {
		if len(k) >= len(before)+len(after) && strings.HasPrefix(k, before) && strings.HasSuffix(k, after) {
			out[k[len(before):len(k)-len(after)]] = v
		}
	}
	return out, nil
}
