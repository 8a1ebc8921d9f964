package plan

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// Topology are the properties of every node: by them volumes are placed, and pods are.
func Topology(n *corev1.Node) map[string]string {
	out := map[string]string{"Aux/topology/linbit.com/hostname": n.Name}
	for _, l := range []string{corev1.LabelHostname, corev1.LabelTopologyRegion, corev1.LabelTopologyZone} {
		if v := n.Labels[l]; v != "" {
			out["Aux/topology/"+l] = v
		}
	}
	return out
}

// Values gives properties the values that they have for a node.
func Values(props []v1.NodeProperty, n *corev1.Node) (map[string]string, error) {
	out := map[string]string{}
	for _, p := range props {
		if err := value(out, p, n); err != nil {
			return nil, fmt.Errorf("property %s: %w", p.Name, err)
		}
	}
	return out, nil
}

func value(out map[string]string, p v1.NodeProperty, n *corev1.Node) error {
	if p.ExpandFrom != nil {
		return expand(out, p, n)
	}
	v := p.Value
	if p.ValueFrom != nil {
		found, err := field(p.ValueFrom.NodeFieldRef, n)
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

func expand(out map[string]string, p v1.NodeProperty, n *corev1.Node) error {
	e := p.ExpandFrom
	if !strings.Contains(e.NodeFieldRef, "*") {
		return fmt.Errorf("field expandFrom.nodeFieldRef: %q has no wildcard *; use valueFrom for a single field", e.NodeFieldRef)
	}
	if e.NameTemplate != "" && e.Delimiter != "" {
		return fmt.Errorf("fields nameTemplate and delimiter exclude each other: the first makes a property for each match, the second joins all")
	}
	found, err := field(e.NodeFieldRef, n)
	if err != nil {
		return err
	}
	var all []string
	for _, match := range slices.Sorted(maps.Keys(found)) {
		fill := strings.NewReplacer("$1", match, "$2", found[match])
		v := found[match]
		if e.ValueTemplate != "" {
			v = fill.Replace(e.ValueTemplate)
		}
		if e.NameTemplate != "" {
			out[p.Name+fill.Replace(e.NameTemplate)] = v
		}
		all = append(all, v)
	}
	if joined := strings.Join(all, e.Delimiter); e.NameTemplate == "" && (joined != "" || !p.Optional) {
		out[p.Name] = joined
	}
	return nil
}

var reference = regexp.MustCompile(`^metadata\.(labels|annotations)\['([^']+)'\]$`)

// field gives the values of a node's field by what a wildcard stands for, "" without one.
func field(ref string, n *corev1.Node) (map[string]string, error) {
	if ref == "metadata.name" {
		return map[string]string{"": n.Name}, nil
	}
	m := reference.FindStringSubmatch(ref)
	if m == nil {
		return nil, fmt.Errorf("%q is not a field of a node; known are metadata.name, metadata.labels['KEY'] and metadata.annotations['KEY']", ref)
	}
	from := n.Labels
	if m[1] == "annotations" {
		from = n.Annotations
	}
	before, after, wild := strings.Cut(m[2], "*")
	if !wild {
		return map[string]string{"": from[m[2]]}, nil
	}
	out := map[string]string{}
	for k, v := range from {
		if len(k) >= len(before)+len(after) && strings.HasPrefix(k, before) && strings.HasSuffix(k, after) {
			out[k[len(before):len(k)-len(after)]] = v
		}
	}
	return out, nil
}
