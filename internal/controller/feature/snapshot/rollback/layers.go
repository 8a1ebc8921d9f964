package rollback

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkLayers rejects a node's part of a snapshot that does not fit the definition, or that would replace an
// encrypted disk with a plain one.
func checkLayers(w *model.World, d *model.Definition, s *model.SnapshotDefinition, n model.SnapshotNode) error {
	stack, err := restoring.StackFor(s, d, n)
	if err != nil {
		return err
	}
	for _, dev := range n.Devices {
		if _, err := restoring.CurrentKey(s, d, dev); err != nil {
			return err
		}
	}
	r, ok := w.Resources.Get(d.Name, n.Node)
	recreated := model.Resource{Definition: d.Name, Node: n.Node, Stack: stack}
	if ok {
		recreated.Props = r.Props
	}
	if err := replica.CheckCaches(w, d, &recreated); err != nil {
		return err
	}
	isEncrypted := ok && r.Diskless == model.Diskful && model.HasLayer(r.Stack, v1.LayerTypeLuks)
	if !isEncrypted || model.HasLayer(stack, v1.LayerTypeLuks) {
		return nil
	}
	return rollbackError(d, s, v1.FailInvalidLayerStack,
		"the disk on node '"+n.Node+"' is encrypted, but the snapshot on that node is not",
		"If another node has the snapshot, run 'snapshot delete -n "+n.Node+" "+d.Name+" "+s.Name+
			"', so that the disk is synchronized from there. Otherwise, restore the snapshot into a new resource.")
}

// checkConnections rejects a rollback whose new replicas could not connect.
func checkConnections(w *model.World, d *model.Definition, s *model.SnapshotDefinition) error {
	err := netoptions.CheckRecreation(w, d)
	if err == nil {
		return netoptions.CheckReconnection(w, d) // it covers the tiebreaker too
	}
	refusal, ok := apierror.As(err)
	if !ok {
		return err
	}
	return rollbackError(d, s, v1.FailInvalidProp,
		"its replicas are created again, and could not connect. "+strings.TrimSuffix(refusal.Message, ".")+": "+
			refusal.Cause,
		strings.TrimSpace(refusal.Correction+" To roll back without encryption, run 'resource-definition set-property "+
			d.Name+" DrbdOptions/Net/tls no' first."))
}
