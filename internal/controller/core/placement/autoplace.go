package placement

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/mixing"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Query converts a select filter to a placer query.
func Query(w *model.World, f *v1.AutoSelectFilter, stack []v1.LayerType) (placer.Query, error) {
	q := placer.Query{
		NodeNames:           f.NodeNameList,
		StoragePools:        f.StoragePoolList,
		DisklessPools:       f.StoragePoolDisklessList,
		NotWith:             f.NotPlaceWithRsc,
		ReplicasOnSame:      f.ReplicasOnSame,
		ReplicasOnDifferent: f.ReplicasOnDifferent,
		LayerStack:          stack,
		Providers:           toProviderKinds(f.ProviderList),
		Weights:             weights(w),
		HasResource:         func(node, name string) bool { _, ok := w.Resources.Get(name, node); return ok },
		Resources:           func(node string) iter.Seq[string] { return resourcesOn(w, node) },
	}
	if f.PlaceCount != nil {
		q.PlaceCount = int(*f.PlaceCount)
	}
	if f.AdditionalPlaceCount != nil {
		q.Additional = int(*f.AdditionalPlaceCount)
	}
	if len(f.XReplicasOnDifferentMap) > 0 {
		q.XReplicasOnDifferent = map[string]int{}
		for k, n := range f.XReplicasOnDifferentMap {
			q.XReplicasOnDifferent[k] = int(n)
		}
	}
	if f.NotPlaceWithRscRegex != nil {
		re, err := placer.CompileNotWith(*f.NotPlaceWithRscRegex)
		if err != nil {
			return q, err
		}
		q.NotWithRegex = re
	}
	return q, nil
}

// resourcesOn lists the resources on a node.
func resourcesOn(w *model.World, node string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for r := range w.ResourcesOn(node) {
			if !yield(r.Definition) {
				return
			}
		}
	}
}

// Autoplace adds the replicas that a definition is missing. override is applied on top of the filter of the
// definition's group.
func Autoplace(
	tx *model.Tx, trace *placer.Trace, definition string, override *v1.AutoSelectFilter, requested []v1.LayerType,
) ([]v1.ApiCallRc, error) {
	return autoplace(tx, trace, definition, override, requested, false)
}

// PlaceOnNode adds a diskful replica on a node that the user specified. The placer chooses only the storage
// pool.
func PlaceOnNode(
	tx *model.Tx, trace *placer.Trace, definition, node string, requested []v1.LayerType,
) ([]v1.ApiCallRc, error) {
	one := v1.FlexInt(1)
	override := v1.AutoSelectFilter{AdditionalPlaceCount: &one, NodeNameList: []string{node}}
	return autoplace(tx, trace, definition, &override, requested, true)
}

func autoplace(
	tx *model.Tx, trace *placer.Trace, definition string, override *v1.AutoSelectFilter, requested []v1.LayerType,
	explicitNode bool,
) ([]v1.ApiCallRc, error) {
	d, ok := tx.Definitions.Get(definition)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundResourceDefinition, describe.DefinitionName(definition),
			"RscDfn", definition)
	}
	if err := CheckNodesExist(tx.World, override); err != nil {
		return nil, err
	}
	filter, err := FilterFor(tx.World, d, override)
	if err != nil {
		return nil, err
	}
	if err := CheckFilter(&filter); err != nil {
		return nil, err
	}
	if len(requested) == 0 && override != nil && len(d.Stack) == 0 {
		requested = toLayerTypes(filter.LayerStack)
	}
	stack := replica.Stack(tx.World, d, requested)
	q, err := Query(tx.World, &filter, stack)
	if err != nil {
		return nil, err
	}
	q.ExplicitNode = explicitNode
	if !explicitNode {
		q.Veto = nodesWithLeftovers(tx.World, d.Name)
		maps.Copy(q.Veto, netoptions.NodesWithoutTLS(tx.World, d, stack))
	}
	q.Resource = d.Name
	q.WhyNoRoom = roomCheck(tx.World, d, stack, cmp.Or(q.Additional, q.PlaceCount))
	q.AllowMixing = mixing.IsAllowed(tx.World, d)
	q.MinIOSizeBytes = mixing.FrozenBlockSize(tx.World, d)
	if q.VolumeSizesKiB, err = volumeSizes(tx.World, d, stack); err != nil {
		return nil, err
	}
	return placeAndAdd(tx, trace, d, q, stack)
}

// FilterFor returns the effective filter for a definition: the request's filter on top of the group's filter.
func FilterFor(w *model.World, d *model.Definition, override *v1.AutoSelectFilter) (v1.AutoSelectFilter, error) {
	base := v1.AutoSelectFilter{}
	if g, ok := w.Groups.Get(d.Group); ok {
		base = g.Filter
	}
	if d.ReplicaCount > 0 {
		base.PlaceCount = new(v1.FlexInt(d.ReplicaCount))
	}
	return Overlay(base, override)
}

func placeAndAdd(
	tx *model.Tx, trace *placer.Trace, d *model.Definition, q placer.Query, stack []v1.LayerType,
) ([]v1.ApiCallRc, error) {
	nodes, pools, deployed := Nodes(tx.World), Pools(tx.World), Replicas(tx.World, d.Name)
	res, err := placeCountOrAll(nodes, pools, deployed, q)
	trace.Add(res)
	if err != nil {
		if f, ok := apierror.As(err); ok {
			if f.Cause == "" {
				f.Because("the resource already uses all other storage pools, or there are none")
			}
			f.Ref("RscDfn", d.Name)
		}
		return nil, err
	}
	if rc, done := res.AlreadyDeployed(); done {
		return []v1.ApiCallRc{rc}, nil
	}
	var out []v1.ApiCallRc
	done := v1.ApiCallRc{RetCode: v1.Created, ObjRefs: map[string]string{"RscDfn": d.Name}}
	var quotedNodes, addedNodes []string
	for _, c := range res.Chosen {
		addedNodes = append(addedNodes, c.Node)
	}
	for i, c := range res.Chosen {
		rcs, err := addDiskful(tx, d, c, stack, "", addedNodes...)
		if err != nil {
			// Undo the partial placement, because adjusting a group continues with its other definitions.
			undoPlacement(tx, d.Name, res.Chosen[:i])
			return nil, err
		}
		out = append(out, rcs...)
		n := strconv.Itoa(i)
		done.ObjRefs["Node/"+n] = c.Node
		done.ObjRefs["StoragePool/"+n+"/0"] = c.Name + "," + string(c.Kind)
		quotedNodes = append(quotedNodes, "'"+c.Node+"'")
	}
	done.Message = fmt.Sprintf("Resource '%s' was placed on %s: %s.",
		d.Name, nodeCount(len(res.Chosen)), strings.Join(quotedNodes, ", "))
	return append([]v1.ApiCallRc{done}, out...), nil
}

// Adjust adds the replicas that a definition is missing, and reports whether it has enough now. A placement
// failure is returned as a warning, so that it does not undo the change that required the replicas.
func Adjust(
	tx *model.Tx, trace *placer.Trace, definition string, override *v1.AutoSelectFilter,
) (messages []v1.ApiCallRc, complete bool) {
	d, ok := tx.Definitions.Get(definition)
	if ok && replica.HasOnlySnapshots(tx.World, d) {
		return []v1.ApiCallRc{{RetCode: v1.MaskInfo, ObjRefs: map[string]string{"RscDfn": d.Name},
			Message: "Resource '" + d.Name + "' only holds snapshots, and gets no replicas."}}, true
	}
	if ok && d.DataLost != nil {
		return []v1.ApiCallRc{{RetCode: v1.WarnInvalidConfig, ObjRefs: map[string]string{"RscDfn": d.Name},
			Message: "No disk was added to resource '" + d.Name + "'.",
			Cause:   "Its last disk was deleted or lost, so a new disk would be empty.",
			Correction: "Restore a backup or a snapshot, or create empty disks with '" +
				replica.PlaceCommand(tx.World, d) + "'."}}, false
	}
	out, err := Autoplace(tx, trace, definition, override, nil)
	if err == nil {
		return out, true
	}
	f, ok := apierror.As(err)
	if !ok {
		f = apierror.New(v1.FailUnknownError, "%v", err)
	}
	rc := f.RC()
	rc.RetCode = rc.RetCode&^v1.MaskBitsType | v1.MaskWarn
	rc.Message = "Resource definition '" + definition + "': " + rc.Message
	return []v1.ApiCallRc{rc}, false
}

// placeCountOrAll places the desired number of replicas, or as many as possible if the place count is
// negative.
func placeCountOrAll(
	nodes []*placer.Node, pools []*placer.Pool, deployed []placer.Replica, q placer.Query,
) (placer.Result, error) {
	if q.PlaceCount >= 0 || q.Additional > 0 {
		return placer.Place(nodes, pools, deployed, q)
	}
	var res placer.Result
	var err error
	for n := len(nodes); n > 0; n-- {
		q.PlaceCount = n
		if res, err = placer.Place(nodes, pools, deployed, q); err == nil {
			return res, nil
		}
	}
	return res, err
}

// weights returns the weights from the controller's properties. If a stored value is invalid, placement
// continues with the defaults.
func weights(w *model.World) *placer.Weights {
	props := w.Props()
	out, err := placer.WeightsFrom(func(key string) (string, bool) { v, ok := props[key]; return v, ok })
	if err != nil {
		out = placer.DefaultWeights()
	}
	return &out
}

func nodeCount(n int) string {
	if n == 1 {
		return "1 node"
	}
	return fmt.Sprintf("%d nodes", n)
}
