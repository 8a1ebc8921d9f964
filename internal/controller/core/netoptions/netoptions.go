// Package netoptions rejects mutually exclusive DRBD connection options, regardless of the level from which
// they are inherited. Otherwise the kernel would reject them on every node after the change was stored. A
// conflict that existed before a change does not block that change. It also rejects changes of options that are unsafe
// under load, and settings that a node cannot apply.
package netoptions

import (
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	namespace   = "DrbdOptions/Net/"
	keyProtocol = namespace + "protocol"
	// protocolDefault is the protocol that DRBD uses if none is set.
	protocolDefault = "C"
)

// restriction is an option value that DRBD accepts only with certain protocols. protocols holds their
// letters, such as "BC".
type restriction struct{ key, value, protocols string }

func restrictions() []restriction {
	return []restriction{
		{namespace + "allow-two-primaries", "yes", "C"},
		{namespace + "on-congestion", "pull-ahead", "A"},
		{namespace + "on-congestion", "disconnect", "A"},
		{namespace + "fencing", "resource-and-stonith", "BC"},
	}
}

// CheckController checks the effective options throughout the cluster. before is the World without the
// change.
func CheckController(before, w *model.World) error {
	if err := checkRestrictions(propLevels(before, "", "", "", ""), propLevels(w, "", "", "", "")); err != nil {
		return err
	}
	for c := range w.NodeConns.All {
		if err := CheckNodes(before, w, c.A, c.B); err != nil {
			return err
		}
	}
	for g := range w.Groups.All {
		if err := CheckGroup(before, w, g.Name); err != nil {
			return err
		}
	}
	return nil
}

// CheckNodes checks the options of the connections between two nodes.
func CheckNodes(before, w *model.World, a, b string) error {
	if err := checkRestrictions(propLevels(before, "", "", a, b), propLevels(w, "", "", a, b)); err != nil {
		return err
	}
	for r := range w.ResourcesOn(a) {
		if _, ok := w.Resources.Get(r.Definition, b); !ok {
			continue
		}
		if err := checkPair(before, w, r.Definition, a, b); err != nil {
			return err
		}
	}
	return nil
}

// CheckGroup checks the options of a resource group and of its resource definitions.
func CheckGroup(before, w *model.World, group string) error {
	if err := checkRestrictions(propLevels(before, group, "", "", ""), propLevels(w, group, "", "", "")); err != nil {
		return err
	}
	for d := range w.DefinitionsOf(group) {
		if err := CheckDefinition(before, w, d.Name); err != nil {
			return err
		}
	}
	return nil
}

// CheckDefinition checks the options of a resource definition and of each pair of its replicas that has its
// own options.
func CheckDefinition(before, w *model.World, definition string) error {
	if err := checkPair(before, w, definition, "", ""); err != nil {
		return err
	}
	for c := range w.ResourceConns.Under(definition) {
		if err := checkPair(before, w, definition, c.A, c.B); err != nil {
			return err
		}
	}
	for c := range w.NodeConns.All {
		_, onA := w.Resources.Get(definition, c.A)
		_, onB := w.Resources.Get(definition, c.B)
		if !onA || !onB {
			continue
		}
		if err := checkPair(before, w, definition, c.A, c.B); err != nil {
			return err
		}
	}
	return nil
}

func checkPair(before, w *model.World, definition, a, b string) error {
	group := func(w *model.World) string {
		if d, ok := w.Definitions.Get(definition); ok {
			return d.Group
		}
		return ""
	}
	return checkRestrictions(propLevels(before, group(before), definition, a, b),
		propLevels(w, group(w), definition, a, b))
}

// propLevels returns the property levels that apply to a connection between nodes a and b, most specific
// first. It omits objects whose name is empty or that do not exist.
func propLevels(w *model.World, group, definition, a, b string) []prop.Level {
	var s prop.Scope
	s.Controller = prop.Level{Name: "the controller", Props: w.Props()}
	if g, ok := w.Groups.Get(group); ok {
		s.ResourceGroup = prop.Level{Name: describe.GroupName(g.Name), Props: g.Props}
	}
	if d, ok := w.Definitions.Get(definition); ok {
		s.ResourceDefinition = prop.Level{Class: prop.ResourceDefinition, Name: describe.DefinitionName(d.Name),
			Props: d.Props}
	}
	if c, ok := w.NodeConns.Get(a, b); ok {
		s.NodeConnection = prop.Level{
			Name:  fmt.Sprintf("the node connection of '%s' and '%s'", c.A, c.B),
			Props: c.Props,
		}
	}
	if c, ok := w.ResourceConns.Get(definition, a, b); ok {
		s.ResourceConnection = prop.Level{
			Class: prop.ResourceConnection,
			Name:  fmt.Sprintf("the resource connection of '%s' and '%s'", c.A, c.B),
			Props: c.Props,
		}
	}
	return s.ConnectionOptions()
}

func checkRestrictions(before, after []prop.Level) error {
	for _, n := range restrictions() {
		if !n.isViolated(after) || n.isViolated(before) {
			continue
		}
		option, _ := prop.Resolve(n.key, after...)
		protocol, set := prop.Resolve(keyProtocol, after...)
		origin := "which is the default because property '" + keyProtocol + "' is not set"
		if set {
			origin = "set on " + protocol.Name
		} else {
			protocol.Value = protocolDefault
		}
		allowed := strings.Join(strings.Split(n.protocols, ""), " or ")
		return apierror.New(v1.FailInvalidProp, "Property '%s' cannot be '%s' together with protocol %s.",
			n.key, option.Value, protocol.Value).
			Because("DRBD accepts that value, set on %s, only with protocol %s; the effective protocol is %s, %s",
				option.Name, allowed, protocol.Value, origin).
			Fix("Set '%s' to %s first or in the same request, or remove '%s' from %s.",
				keyProtocol, allowed, n.key, option.Name)
	}
	return checkTLSConflict(before, after)
}

// isViolated reports whether the value is in effect together with an incompatible protocol.
func (n *restriction) isViolated(in []prop.Level) bool {
	if v, _ := prop.Get(n.key, in...); !strings.EqualFold(v, n.value) {
		return false
	}
	protocol, ok := prop.Get(keyProtocol, in...)
	if !ok {
		protocol = protocolDefault
	}
	return !strings.Contains(n.protocols, strings.ToUpper(protocol))
}
