package desired_test

import (
	"maps"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// The most specific object wins, and each overridden value is listed with its origin.
func TestInheritance(t *testing.T) {
	w := addReplicas(t, newCluster(t), "thin", "", "alpha", "bravo")
	const disk, net, opt = "DrbdOptions/Disk/al-extents", "DrbdOptions/Net/max-buffers", "DrbdOptions/Resource/quorum"
	w, _ = applyChange(t, w, func(tx *model.Tx) error {
		tx.SetController(&model.Controller{Props: map[string]string{disk: "1", net: "1", opt: "off"}})
		g, _ := tx.Groups.Get("grp")
		ng := *g
		ng.Props = map[string]string{disk: "2", net: "2"}
		tx.PutGroup(&ng)
		n, _ := tx.Nodes.Get("alpha")
		nn := *n
		nn.Props = maps.Clone(n.Props)
		nn.Props[opt] = "majority"
		tx.PutNode(&nn)
		d, _ := tx.Definitions.Get("web")
		nd := *d
		nd.Volumes = append([]model.VolumeDefinition(nil), d.Volumes...)
		nd.Volumes[0].Props = maps.Clone(d.Volumes[0].Props)
		nd.Volumes[0].Props[disk] = "3"
		tx.PutDefinition(&nd)
		tx.PutNodeConn(&model.NodeConnection{
			A:     "alpha",
			B:     "bravo",
			Props: map[string]string{net: "4", "Paths/fast/alpha": "fast", "Paths/fast/bravo": "fast"},
		})
		tx.PutResourceConn(&model.ResourceConnection{
			Definition: "web",
			A:          "alpha",
			B:          "bravo",
			Props:      map[string]string{"DrbdOptions/PeerDevice/c-max-rate": "5"},
		})
		return nil
	})
	got := instruction(t, w, "alpha").DRBD
	override := func(value, from string) link.DRBDOverride { return link.DRBDOverride{Value: value, From: from} }
	want := link.DRBD{
		Disk: []link.DRBDOption{{Name: "al-extents", Value: "2", Overrides: []link.DRBDOverride{override("1", "C")}}},
		Net:  []link.DRBDOption{{Name: "max-buffers", Value: "2", Overrides: []link.DRBDOverride{override("1", "C")}}},
		Options: []link.DRBDOption{{
			Name:      "quorum",
			Value:     "majority",
			Overrides: []link.DRBDOverride{override("off", "C")},
		}},
		Connections: []link.DRBDConnection{{
			A: "alpha",
			B: "bravo",
			Net: []link.DRBDOption{{
				Name:      "max-buffers",
				Value:     "4",
				Overrides: []link.DRBDOverride{override("2", "RG (grp)"), override("1", "C")},
			}},
			PeerDevice: []link.DRBDOption{{Name: "c-max-rate", Value: "5"}},
			Paths: []link.DRBDPath{{
				Name:     "fast",
				AddressA: "10.1.0.1",
				PortA:    7000,
				AddressB: "10.1.0.2",
				PortB:    7000,
			}},
		}},
	}
	have := link.DRBD{Disk: got.Disk, Net: got.Net, Options: got.Options, Connections: got.Connections}
	if diff := cmp.Diff(want, have); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	wantVolumeOptions := map[int][]link.DRBDOption{0: {{
		Name:      "al-extents",
		Value:     "3",
		Overrides: []link.DRBDOverride{override("2", "RG (grp)"), override("1", "C")},
	}}}
	if diff := cmp.Diff(wantVolumeOptions, got.Nodes[0].VolumeOptions); diff != "" {
		t.Errorf("volume options (-want +got):\n%s", diff)
	}
	if got.Nodes[1].VolumeOptions != nil {
		t.Error("the instruction contains the peer's disk options")
	}
}

// An instruction changes exactly when its node is affected by a change. The definition must then be marked as
// touched, so that the new instruction is sent.
func TestAffectedInstructions(t *testing.T) {
	base := addReplicas(t, newCluster(t), "thin", "", "alpha", "bravo", "charlie")
	modifyReplica := func(tx *model.Tx, node string, change func(*model.Resource)) error {
		r, _ := tx.Resources.Get("web", node)
		next := *r
		change(&next)
		tx.PutResource(&next)
		return nil
	}
	node := func(tx *model.Tx, name string, change func(*model.Node)) error {
		n, _ := tx.Nodes.Get(name)
		next := *n
		next.Props = maps.Clone(n.Props)
		next.Interfaces = append([]model.NetInterface(nil), n.Interfaces...)
		change(&next)
		tx.PutNode(&next)
		return nil
	}
	all := "alpha bravo charlie "
	for name, c := range map[string]struct {
		change      func(tx *model.Tx) error
		wantChanged string
	}{
		"peer is deleted": {func(tx *model.Tx) error {
			return modifyReplica(tx, "charlie", func(r *model.Resource) { at := time.Unix(5, 0); r.Deleting = &at })
		}, "charlie "},
		"peer inactive": {func(tx *model.Tx) error {
			return modifyReplica(tx, "charlie", func(r *model.Resource) { r.Inactive = true })
		}, "charlie "},
		"inactive peer is down": {func(tx *model.Tx) error {
			return modifyReplica(tx, "charlie", func(r *model.Resource) {
				drbdState := *r.DRBD
				drbdState.Membership.Stage = model.StageExcluded
				r.Inactive, r.DRBD = true, &drbdState
			})
		}, all},
		"removal requested": {func(tx *model.Tx) error {
			return modifyReplica(tx, "bravo", func(r *model.Resource) { r.Toggle = model.ToggleRemoveRequested })
		}, ""},
		"disk removed": {func(tx *model.Tx) error {
			return modifyReplica(tx, "bravo", func(r *model.Resource) { r.Toggle = model.ToggleRemoving })
		}, "bravo "},
		"disk option on the replica": {func(tx *model.Tx) error {
			return modifyReplica(tx, "bravo", func(r *model.Resource) {
				r.Props = map[string]string{"DrbdOptions/Disk/al-updates": "no"}
			})
		}, "bravo "},
		"auxiliary property on the replica": {func(tx *model.Tx) error {
			return modifyReplica(tx, "bravo", func(r *model.Resource) { r.Props = map[string]string{"Aux/a": "b"} })
		}, ""},
		"address": {func(tx *model.Tx) error {
			return node(tx, "bravo", func(n *model.Node) { n.Interfaces[0].Address = "10.9.9.9" })
		}, all},
		"preferred nic": {func(tx *model.Tx) error {
			return node(tx, "bravo", func(n *model.Node) { n.Props["PrefNic"] = "fast" })
		}, all},
		"auxiliary property on the node": {func(tx *model.Tx) error {
			return node(tx, "bravo", func(n *model.Node) { n.Props["Aux/a"] = "b" })
		}, ""},
		"other node": {func(tx *model.Tx) error {
			return node(tx, "delta", func(n *model.Node) { n.Props["PrefNic"] = "fast" })
		}, ""},
		"pool": {func(tx *model.Tx) error {
			tx.PutPool(&model.Pool{
				Node:  "bravo",
				Name:  "thin",
				Kind:  "LVM_THIN",
				Props: map[string]string{"PrefNic": "fast"},
			})
			return nil
		}, all},
		"node connection": {func(tx *model.Tx) error {
			tx.PutNodeConn(&model.NodeConnection{
				A:     "alpha",
				B:     "bravo",
				Props: map[string]string{"DrbdOptions/Net/ping-int": "3"},
			})
			return nil
		}, "alpha bravo "},
		"resource connection": {func(tx *model.Tx) error {
			tx.PutResourceConn(&model.ResourceConnection{
				Definition: "web",
				A:          "bravo",
				B:          "charlie",
				Props:      map[string]string{"DrbdOptions/Net/ping-int": "3"},
			})
			return nil
		}, "bravo charlie "},
		"group": {func(tx *model.Tx) error {
			tx.PutGroup(&model.Group{
				Name:  "grp",
				UUID:  "grp",
				Props: map[string]string{"DrbdOptions/Handlers/fence-peer": "x"},
			})
			return nil
		}, all},
	} {
		w, touched := applyChange(t, base, c.change)
		got := ""
		for _, n := range []string{"alpha", "bravo", "charlie"} {
			if instruction(t, base, n).Fingerprint != instruction(t, w, n).Fingerprint {
				got += n + " "
			}
		}
		if got != c.wantChanged {
			t.Errorf("%s: changed instructions on %q, want %q", name, got, c.wantChanged)
		}
		if got != "" && touched.Definitions["WEB"] == "" {
			t.Errorf("%s: the definition is not touched", name)
		}
	}
}
