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

	"github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
	"github.com/holdfast-storage/holdfast/k8s/internal/ha/evict"
	"github.com/holdfast-storage/holdfast/k8s/internal/ha/fence"
)

// Pass looks once, does what is to be done now, and answers when to look again.
func (a *Agent) Pass(ctx context.Context, now time.Time) (next time.Duration, err error) {
	own, err := a.cfg.Storage.Resources.View(ctx, storage.Filter("nodes", a.cfg.Node))
	if err != nil {
		return 0, fmt.Errorf("list the volumes of node %s: %w", a.cfg.Node, err)
	}
	if err := a.back(ctx, own); err != nil {
		return 0, err
	}
	ripe, waiting := a.ripe(own, now)
	next = a.cfg.Resync
	if waiting {
		next = soon
	}
	if len(ripe) == 0 {
		return next, nil
	}
	attached := &storagev1.VolumeAttachmentList{}
	if err := a.cfg.Kube.List(ctx, attached); err != nil {
		return 0, fmt.Errorf("list the attached volumes: %w", err)
	}
	attached.Items = slices.DeleteFunc(attached.Items, func(v storagev1.VolumeAttachment) bool {
		return ripe[v.Spec.NodeName] == nil || v.Spec.Source.PersistentVolumeName == nil
	})
	if !slices.ContainsFunc(attached.Items, func(v storagev1.VolumeAttachment) bool { return v.Spec.Attacher == handle.Driver }) {
		return next, a.serve(ctx, ripe)
	}
	volumes := &corev1.PersistentVolumeList{}
	if err := a.cfg.Kube.List(ctx, volumes); err != nil {
		return 0, fmt.Errorf("list the volumes: %w", err)
	}
	var errs []error
	for node, resources := range ripe {
		again, err := a.node(ctx, now, node, resources, on(node, attached.Items, volumes.Items))
		next, errs = min(next, again), append(errs, err)
	}
	return next, errors.Join(errs...)
}

// ripe lists, by lost node, the resources that this node can go on with and whose
// connection has been away long enough. Waiting tells that others will follow.
func (a *Agent) ripe(own []v1.ResourceWithVolumes, now time.Time) (ripe map[string][]string, waiting bool) {
	ripe, parted := map[string][]string{}, map[link]time.Time{}
	for i := range own {
		r := &own[i].Resource
		if !fence.Able(r) {
			continue
		}
		for _, peer := range fence.Parted(r) {
			l := link{peer, r.Name}
			since, known := a.parted[l]
			if !known {
				since = now
			}
			parted[l] = since
			if now.Sub(since) < a.cfg.Timeout {
				waiting = true
				continue
			}
			ripe[peer] = append(ripe[peer], r.Name)
		}
	}
	a.parted = parted
	if len(parted) == 0 {
		clear(a.told)
	}
	return ripe, waiting
}

// attachment is a volume that is attached to a lost node.
type attachment struct {
	name, resource string
	claim          types.NamespacedName
	shared         bool
}

func on(node string, attached []storagev1.VolumeAttachment, volumes []corev1.PersistentVolume) []attachment {
	var out []attachment
	for _, v := range attached {
		i := slices.IndexFunc(volumes, func(p corev1.PersistentVolume) bool { return p.Name == *v.Spec.Source.PersistentVolumeName })
		if i < 0 || v.Spec.NodeName != node {
			continue
		}
		one := attachment{name: v.Name}
		if ref := volumes[i].Spec.ClaimRef; ref != nil {
			one.claim = types.NamespacedName{Namespace: ref.Namespace, Name: ref.Name}
		}
		if c := volumes[i].Spec.CSI; c != nil && c.Driver == handle.Driver {
			one.shared = c.VolumeAttributes[share.Export] != ""
			if !one.shared {
				one.resource = handle.Resource(c.VolumeHandle)
			}
		}
		out = append(out, one)
	}
	return out
}

// node moves the pods of one lost node, and answers when to look again.
func (a *Agent) node(ctx context.Context, now time.Time, name string, resources []string, attached []attachment) (next time.Duration, err error) {
	n := &corev1.Node{}
	if err := a.cfg.Kube.Get(ctx, client.ObjectKey{Name: name}, n); err != nil {
		return a.cfg.Resync, client.IgnoreNotFound(err) // Kubernetes removes the pods of a node that it has not got
	}
	var heard bool
	state := evict.Node{}
	if state.Volumes, heard, err = a.judge(ctx, name, resources, attached); err != nil {
		return 0, err
	}
	state.Heard = heard && ready(n)
	next = a.cfg.Resync
	if slices.ContainsFunc(resources, func(r string) bool { return now.Sub(a.parted[link{name, r}]) < fresh }) {
		next = retry // the nodes may not have said all yet
	}
	if !slices.ContainsFunc(state.Volumes, func(v evict.Volume) bool { return v.Lost }) {
		return next, a.outOfService(ctx, n, false)
	}
	pods := &corev1.PodList{}
	if err := a.cfg.Kube.List(ctx, pods, client.MatchingFields{"spec.nodeName": name}); err != nil {
		return 0, fmt.Errorf("list the pods of node %s: %w", name, err)
	}
	state.Pods = pods.Items
	plan := evict.Decide(state, a.cfg.Pods, now)
	if plan.Moves() {
		next = soon
	}
	return next, a.carryOut(ctx, n, plan)
}

func ready(n *corev1.Node) bool {
	return slices.ContainsFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
		return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
	})
}

// judge tells of each volume whether the node is fenced off from it, and whether the
// storage controller hears from the node.
func (a *Agent) judge(ctx context.Context, node string, ripe []string, attached []attachment) (out []evict.Volume, heard bool, err error) {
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
			return nil, false, fmt.Errorf("look at the volumes of node %s: %w", node, err)
		}
		for _, r := range all {
			replicas[r.Name] = append(replicas[r.Name], r.Resource)
		}
		n, err := a.cfg.Storage.Nodes.Get(ctx, node)
		if err != nil {
			return nil, false, fmt.Errorf("look at node %s: %w", node, err)
		}
		heard = n.ConnectionStatus == "ONLINE"
		if quorum, err = a.quorum(ctx, names); err != nil {
			return nil, false, err
		}
	}
	for _, v := range attached {
		one := evict.Volume{Attachment: v.name, Claim: v.claim, Shared: v.shared}
		if v.resource != "" {
			err := fence.Facts{Replicas: replicas[v.resource], Quorum: quorum[v.resource], Answers: heard}.Out(node, a.cfg.Node)
			one.Lost = err == nil && slices.Contains(ripe, v.resource)
			if err != nil {
				one.Why = err.Error()
				a.cfg.Log.Debug("a volume is not taken from a node", "volume", v.resource, "node", node, "why", err)
			}
		}
		out = append(out, one)
	}
	return out, heard, nil
}

const quorumKey = "DrbdOptions/Resource/quorum"

// quorum gives DRBD's option as it holds for each resource: its own, its group's or the
// controller's.
func (a *Agent) quorum(ctx context.Context, resources []string) (map[string]string, error) {
	all, err := a.cfg.Storage.ResourceDefinitions.List(ctx, storage.Filter("resource_definitions", resources...))
	if err != nil {
		return nil, fmt.Errorf("ask for the quorum of volumes: %w", err)
	}
	out := map[string]string{}
	for _, d := range all {
		if out[d.Name] = d.Props[quorumKey]; out[d.Name] != "" {
			continue
		}
		g, err := a.cfg.Storage.ResourceGroups.Get(ctx, d.ResourceGroupName)
		if err != nil {
			return nil, fmt.Errorf("ask for the quorum of group %s: %w", d.ResourceGroupName, err)
		}
		if out[d.Name] = g.Props[quorumKey]; out[d.Name] != "" {
			continue
		}
		props, err := a.cfg.Storage.Controller.Properties(ctx)
		if err != nil {
			return nil, fmt.Errorf("ask for the cluster's quorum: %w", err)
		}
		out[d.Name] = props[quorumKey]
	}
	return out, nil
}
