// Package netoptions refuses DRBD options of connections that exclude each other, wherever
// they are inherited from: the kernel would refuse them on every node, after the change is
// stored. What was in conflict before a change does not stand in its way.
package netoptions

import (
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	space       = "DrbdOptions/Net/"
	keyProtocol = space + "protocol"
	// protocolDefault is what DRBD takes where nobody says anything.
	protocolDefault = "C"
)

// needs is a value of an option that DRBD takes only with certain protocols.
type needs struct{ key, value, protocols string }

func allNeeds() []needs {
	return []needs{
		{space + "allow-two-primaries", "yes", "C"},
		{space + "on-congestion", "pull-ahead", "A"},
		{space + "on-congestion", "disconnect", "A"},
		{space + "fencing", "resource-and-stonith", "BC"},
	}
}

// Controller checks the options in effect everywhere. before is the world without the change.
func Controller(before, w *model.World) error {
	if err := check(levels(before, "", "", "", ""), levels(w, "", "", "", "")); err != nil {
		return err
	}
	for c := range w.NodeConns.All {
		if err := Nodes(before, w, c.A, c.B); err != nil {
			return err
		}
	}
	for g := range w.Groups.All {
		if err := Group(before, w, g.Name); err != nil {
			return err
		}
	}
	return nil
}

// Nodes checks the options of the connections between two nodes.
func Nodes(before, w *model.World, a, b string) error {
	if err := check(levels(before, "", "", a, b), levels(w, "", "", a, b)); err != nil {
		return err
	}
	for r := range w.ResourcesOn(a) {
		if _, ok := w.Resources.Get(r.Definition, b); !ok {
			continue
		}
		if err := pair(before, w, r.Definition, a, b); err != nil {
			return err
		}
	}
	return nil
}

// Group checks the options of a resource group and of its resource definitions.
func Group(before, w *model.World, group string) error {
	if err := check(levels(before, group, "", "", ""), levels(w, group, "", "", "")); err != nil {
		return err
	}
	for d := range w.DefinitionsOf(group) {
		if err := Definition(before, w, d.Name); err != nil {
			return err
		}
	}
	return nil
}

// Definition checks the options of a resource definition, and of each pair of its replicas
// that has options of its own.
func Definition(before, w *model.World, definition string) error {
	if err := pair(before, w, definition, "", ""); err != nil {
		return err
	}
	for c := range w.ResourceConns.Under(definition) {
		if err := pair(before, w, definition, c.A, c.B); err != nil {
			return err
		}
	}
	for c := range w.NodeConns.All {
		_, onA := w.Resources.Get(definition, c.A)
		_, onB := w.Resources.Get(definition, c.B)
		if !onA || !onB {
			continue
		}
		if err := pair(before, w, definition, c.A, c.B); err != nil {
			return err
		}
	}
	return nil
}

func pair(before, w *model.World, definition, a, b string) error {
	group := func(w *model.World) string {
		if d, ok := w.Definitions.Get(definition); ok {
			return d.Group
		}
		return ""
	}
	return check(levels(before, group(before), definition, a, b), levels(w, group(w), definition, a, b))
}

// levels are the objects whose options count for a connection, closest first; what is not
// named, or not there, is left out.
func levels(w *model.World, group, definition, a, b string) []prop.Level {
	var s prop.Scope
	s.Controller = prop.Level{Name: "the controller", Props: w.Props()}
	if g, ok := w.Groups.Get(group); ok {
		s.ResourceGroup = prop.Level{Name: describe.GroupName(g.Name), Props: g.Props}
	}
	if d, ok := w.Definitions.Get(definition); ok {
		s.ResourceDefinition = prop.Level{Name: describe.DefinitionName(d.Name), Props: d.Props}
	}
	if c, ok := w.NodeConns.Get(a, b); ok {
		s.NodeConnection = prop.Level{Name: fmt.Sprintf("the node connection of '%s' and '%s'", c.A, c.B), Props: c.Props}
	}
	if c, ok := w.ResourceConns.Get(definition, a, b); ok {
		s.ResourceConnection = prop.Level{Name: fmt.Sprintf("the resource connection of '%s' and '%s'", c.A, c.B), Props: c.Props}
	}
	return s.ConnectionOptions()
}

func check(before, now []prop.Level) error {
	for _, n := range allNeeds() {
		if !n.broken(now) || n.broken(before) {
			continue
		}
		option, _ := prop.Resolve(n.key, now...)
		protocol, set := prop.Resolve(keyProtocol, now...)
		where := "which is the default, as no level sets property '" + keyProtocol + "'"
		if set {
			where = "set on " + protocol.Name
		} else {
			protocol.Value = protocolDefault
		}
		takes := strings.Join(strings.Split(n.protocols, ""), " or ")
		return apierror.New(v1.FailInvalidProp, "Property '%s' cannot be '%s' together with protocol %s.", n.key, option.Value, protocol.Value).
			Because("DRBD takes that value, set on %s, only with protocol %s; the protocol in effect is %s, %s", option.Name, takes, protocol.Value, where).
			Fix("Set '%s' to %s in the same call or before, or remove '%s' from %s.", keyProtocol, takes, n.key, option.Name)
	}
	return nil
}

// broken tells whether the value is in effect with a protocol that it does not go with.
func (n *needs) broken(in []prop.Level) bool {
	if v, _ := prop.Get(n.key, in...); !strings.EqualFold(v, n.value) {
		return false
	}
	protocol, ok := prop.Get(keyProtocol, in...)
	if !ok {
		protocol = protocolDefault
	}
	return !strings.Contains(n.protocols, strings.ToUpper(protocol))
}
