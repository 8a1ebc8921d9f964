package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
	"github.com/holdfast-storage/holdfast/k8s/internal/ha/evict"
	"github.com/holdfast-storage/holdfast/k8s/internal/ha/fence"
)

// Reconcile runs one pass and returns the delay until the next pass.
func (a *Agent) Reconcile(ctx context.Context, now time.Time) (nextPass time.Duration, err error) {
	local, err := a.cfg.Storage.Resources.View(ctx, storage.Filter("nodes", a.cfg.Node))
	if err != nil {
		return 0, fmt.Errorf("cannot list the volumes of node %s: %w", a.cfg.Node, err)
	}
	if err := a.untaintSelf(ctx, local); err != nil {
		return 0, err
	}
	candidates, waiting := a.failoverCandidates(local, now)
	nextPass = a.cfg.Resync
	if waiting {
		nextPass = activeInterval
	}
	if len(candidates) == 0 {
		return nextPass, nil
	}
	attached := &storagev1.VolumeAttachmentList{}
	if err := a.cfg.Kube.List(ctx, attached); err != nil {
		return 0, fmt.Errorf("cannot list volume attachments: %w", err)
	}
	attached.Items = slices.DeleteFunc(attached.Items, func(v storagev1.VolumeAttachment) bool {
		return candidates[v.Spec.NodeName] == nil || v.Spec.Source.PersistentVolumeName == nil
	})
	if !slices.ContainsFunc(attached.Items, func(v storagev1.VolumeAttachment) bool {
		return v.Spec.Attacher == handle.Driver
	}) {
		return nextPass, a.clearOutOfService(ctx, candidates)
	}
	volumes := &corev1.PersistentVolumeList{}
	if err := a.cfg.Kube.List(ctx, volumes); err != nil {
		return 0, fmt.Errorf("cannot list persistent volumes: %w", err)
	}
	var errs []error
	for node, resources := range candidates {
		delay, err := a.reconcileNode(ctx, now, node, resources, attachmentsOn(node, attached.Items, volumes.Items))
		nextPass, errs = min(nextPass, delay), append(errs, err)
	}
	return nextPass, errors.Join(errs...)
}

// failoverCandidates returns, by lost node, the resources that the local node can take over and whose
// connection has been down for at least the timeout. waiting is true if the timeout has not yet expired for
// other connections.
func (a *Agent) failoverCandidates(
	local []v1.ResourceWithVolumes, now time.Time,
) (candidates map[string][]string, waiting bool) {
	candidates, disconnected := map[string][]string{}, map[peerConnection]time.Time{}
	for i := range local {
		r := &local[i].Resource
		if !fence.CanTakeOver(r) {
			continue
		}
		for _, peer := range fence.DisconnectedPeers(r) {
			l := peerConnection{peer, r.Name}
			since, known := a.disconnectedSince[l]
			if !known {
				since = now
			}
			disconnected[l] = since
			if now.Sub(since) < a.cfg.FailoverTimeout {
				waiting = true
				continue
			}
			candidates[peer] = append(candidates[peer], r.Name)
		}
	}
	a.disconnectedSince = disconnected
	if len(disconnected) == 0 {
		clear(a.reportedSkips)
	}
	return candidates, waiting
}

// attachment is a volume that is attached to a lost node.
type attachment struct {
	name, resource string
	claim          types.NamespacedName
	shared         bool
}

func attachmentsOn(node string, attached []storagev1.VolumeAttachment, volumes []corev1.PersistentVolume) []attachment {
	var out []attachment
	for _, v := range attached {
		i := slices.IndexFunc(volumes, func(p corev1.PersistentVolume) bool {
			return p.Name == *v.Spec.Source.PersistentVolumeName
		})
		if i < 0 || v.Spec.NodeName != node {
			continue
		}
		att := attachment{name: v.Name}
		if ref := volumes[i].Spec.ClaimRef; ref != nil {
			att.claim = types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}
		}
		if c := volumes[i].Spec.CSI; c != nil && c.Driver == handle.Driver {
			att.shared = c.VolumeAttributes[share.ExportAttribute] != ""
			if !att.shared {
				att.resource = handle.Resource(c.VolumeHandle)
			}
		}
		out = append(out, att)
	}
	return out
}

// reconcileNode evicts the pods of one lost node, and returns the delay until the next pass.
func (a *Agent) reconcileNode(
	ctx context.Context, now time.Time, name string, resources []string, attached []attachment,
) (next time.Duration, err error) {
	n := &corev1.Node{}
	if err := a.cfg.Kube.Get(ctx, client.ObjectKey{Name: name}, n); err != nil {
		return a.cfg.Resync, client.IgnoreNotFound(err) // Kubernetes itself removes the pods of a deleted node
	}
	var online bool
	state := evict.Node{}
	if state.Volumes, online, err = a.evaluateVolumes(ctx, name, resources, attached); err != nil {
		return 0, err
	}
	state.Reachable = online && isReady(n)
	next = a.cfg.Resync
	if slices.ContainsFunc(resources, func(r string) bool {
		return now.Sub(a.disconnectedSince[peerConnection{name, r}]) < settlePeriod
	}) {
		next = retryInterval // the nodes' reports may still be incomplete
	}
	if !slices.ContainsFunc(state.Volumes, func(v evict.Volume) bool { return v.Lost }) {
		return next, a.setOutOfService(ctx, n, false)
	}
	pods := &corev1.PodList{}
	if err := a.cfg.Kube.List(ctx, pods, client.MatchingFields{"spec.nodeName": name}); err != nil {
		return 0, fmt.Errorf("cannot list the pods of node %s: %w", name, err)
	}
	state.Pods = pods.Items
	plan := evict.Decide(state, a.cfg.Pods, now)
	if plan.InProgress() {
		next = activeInterval
	}
	return next, a.execute(ctx, n, plan)
}

func isReady(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// evaluateVolumes determines for each attached volume whether DRBD prevents the node from writing to it. It
// also reports whether the node's satellite is online.
func (a *Agent) evaluateVolumes(
	ctx context.Context, node string, candidates []string, attached []attachment,
) (out []evict.Volume, online bool, err error) {
	var names []string
	for _, v := range attached {
		if v.resource != "" {
			names = append(names, v.resource)
		}
	}
	replicas, quorum := map[string][]v1.Resource{}, map[string]string{}
	if len(names) > 0 {
		all, err := a.cfg.Storage.Resources.View(ctx, storage.Filter("resources", names...))
		if err != nil {
			return nil, false, fmt.Errorf("cannot get the volumes of node %s: %w", node, err)
		}
		for _, r := range all {
			replicas[r.Name] = append(replicas[r.Name], r.Resource)
		}
		n, err := a.cfg.Storage.Nodes.Get(ctx, node)
		if err != nil {
			return nil, false, fmt.Errorf("cannot get node %s: %w", node, err)
		}
		online = n.ConnectionStatus == "ONLINE"
		if quorum, err = a.quorumOptions(ctx, names); err != nil {
			return nil, false, err
		}
	}
	for _, v := range attached {
		vol := evict.Volume{Attachment: v.name, Claim: v.claim, Shared: v.shared}
		if v.resource != "" {
			err := fence.State{
				Replicas:   replicas[v.resource],
				Quorum:     quorum[v.resource],
				NodeOnline: online,
			}.CheckFenced(node, a.cfg.Node)
			vol.Lost = err == nil && slices.Contains(candidates, v.resource)
			if err != nil {
				vol.Reason = err.Error()
				a.cfg.Log.Debug("volume does not fail over", "volume", v.resource, "node", node, "reason", err)
			}
		}
		out = append(out, vol)
	}
	return out, online, nil
}

const quorumKey = "DrbdOptions/Resource/quorum"

// quorumOptions returns the effective value of DRBD's quorum option for each resource. It comes from the
// resource, its group or the controller, in that order.
func (a *Agent) quorumOptions(ctx context.Context, resources []string) (map[string]string, error) {
	all, err := a.cfg.Storage.ResourceDefinitions.List(ctx, storage.Filter("resource_definitions", resources...))
	if err != nil {
		return nil, fmt.Errorf("cannot get the quorum option of the volumes: %w", err)
	}
	out := map[string]string{}
	for _, d := range all {
		out[d.Name] = d.Props[quorumKey]
		if out[d.Name] != "" {
			continue
		}
		g, err := a.cfg.Storage.ResourceGroups.Get(ctx, d.ResourceGroupName)
		if err != nil {
			return nil, fmt.Errorf("cannot get the quorum option of resource group %s: %w", d.ResourceGroupName, err)
		}
		out[d.Name] = g.Props[quorumKey]
		if out[d.Name] != "" {
			continue
		}
		props, err := a.cfg.Storage.Controller.Properties(ctx)
		if err != nil {
			return nil, fmt.Errorf("cannot get the quorum option of the controller: %w", err)
		}
		out[d.Name] = props[quorumKey]
	}
	return out, nil
}
