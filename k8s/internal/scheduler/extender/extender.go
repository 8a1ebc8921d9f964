// Package extender implements a Kubernetes scheduler extender. It filters the nodes on which a pod's volumes
// can be used, and prefers the nodes closest to the replicas.
//
// An unreachable storage controller never blocks scheduling: all nodes are then treated equally.
package extender

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"

	corev1 "k8s.io/api/core/v1"
	extenderv1 "k8s.io/kube-scheduler/extender/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
	"github.com/holdfast-storage/holdfast/k8s/internal/scheduler"
)

// maxRequestBytes limits the size of a request. Requests that include complete node objects are large.
const maxRequestBytes = 64 << 20

// Server handles the requests of the scheduler.
type Server struct {
	// Kube is an uncached Kubernetes client.
	Kube    client.Client
	Storage *storage.Client
	Log     *slog.Logger
	// TopologyPrefix is the key prefix of the storage node properties that form the topology. DistanceKeys
	// are the topology keys that define the distance between nodes.
	TopologyPrefix string
	DistanceKeys   []string
}

// Handler returns the handler for /filter, /prioritize and /healthz.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("POST /filter", func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, s.filter) })
	mux.HandleFunc("POST /prioritize", func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, s.prioritize) })
	return mux
}

func (s *Server) serve(
	w http.ResponseWriter, r *http.Request, respond func(context.Context, extenderv1.ExtenderArgs) any,
) {
	var args extenderv1.ExtenderArgs
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes)).Decode(&args); err != nil ||
		args.Pod == nil {
		http.Error(w, fmt.Sprintf("invalid scheduler request: the pod is missing or the body is not JSON (%v)",
			err), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(respond(r.Context(), args)); err != nil {
		s.Log.Warn("failed to send the response to the scheduler", "error", err)
	}
}

func (s *Server) filter(ctx context.Context, args extenderv1.ExtenderArgs) any {
	c := s.clusterState(ctx, args.Pod)
	out := extenderv1.ExtenderFilterResult{FailedNodes: extenderv1.FailedNodesMap{}}
	fits := func(node string) bool {
		if c == nil {
			return true
		}
		reason := c.UnfitReason(node)
		if reason != "" {
			out.FailedNodes[node] = reason
		}
		return reason == ""
	}
	if args.NodeNames != nil {
		names := []string{}
		for _, n := range *args.NodeNames {
			if fits(n) {
				names = append(names, n)
			}
		}
		out.NodeNames = &names
	}
	if args.Nodes != nil {
		out.Nodes = &corev1.NodeList{}
		for _, n := range args.Nodes.Items {
			if fits(n.Name) {
				out.Nodes.Items = append(out.Nodes.Items, n)
			}
		}
	}
	return out
}

func (s *Server) prioritize(ctx context.Context, args extenderv1.ExtenderArgs) any {
	c := s.clusterState(ctx, args.Pod)
	out := extenderv1.HostPriorityList{}
	add := func(node string) {
		p := extenderv1.HostPriority{Host: node}
		if c != nil {
			p.Score = c.Score(node)
		}
		out = append(out, p)
	}
	if args.NodeNames != nil {
		for _, n := range *args.NodeNames {
			add(n)
		}
		return out
	}
	if args.Nodes != nil {
		for _, n := range args.Nodes.Items {
			add(n.Name)
		}
	}
	return out
}

// clusterState returns the storage state of a pod's volumes. It returns nil if the pod has no volumes of this
// driver or the state is unavailable.
func (s *Server) clusterState(ctx context.Context, pod *corev1.Pod) *scheduler.Cluster {
	names, err := s.podResources(ctx, pod)
	if err == nil && len(names) == 0 {
		return nil
	}
	c := &scheduler.Cluster{TopologyPrefix: s.TopologyPrefix, DistanceKeys: s.DistanceKeys}
	var all []v1.ResourceWithVolumes
	if err == nil {
		all, err = s.Storage.Resources.View(ctx, storage.Filter("resources", names...))
	}
	if err == nil {
		c.Nodes, err = s.Storage.Nodes.List(ctx)
	}
	if err != nil {
		s.Log.Warn("cannot get the storage state; treating all nodes equally", "namespace", pod.Namespace, "pod",
			pod.Name, "error", err)
		return nil
	}
	for _, name := range names {
		var replicas []v1.ResourceWithVolumes
		for _, r := range all {
			if strings.EqualFold(r.Name, name) {
				replicas = append(replicas, r)
			}
		}
		c.Volumes = append(c.Volumes, replicas)
	}
	return c
}

// podResources returns the resources to which a pod's claims are bound. It skips unbound claims, whose
// volumes will be created where the pod runs, and NFS volumes, which every node can reach.
func (s *Server) podResources(ctx context.Context, pod *corev1.Pod) ([]string, error) {
	var out []string
	for _, v := range pod.Spec.Volumes {
		var name string
		switch {
		case v.PersistentVolumeClaim != nil:
			name = v.PersistentVolumeClaim.ClaimName
		case v.Ephemeral != nil:
			name = pod.Name + "-" + v.Name
		default:
			continue
		}
		claim := &corev1.PersistentVolumeClaim{}
		if err := s.Kube.Get(ctx, client.ObjectKey{Namespace: pod.Namespace, Name: name}, claim); err != nil {
			return nil, fmt.Errorf("cannot get claim %s: %w", name, err)
		}
		if claim.Spec.VolumeName == "" {
			continue
		}
		pv := &corev1.PersistentVolume{}
		if err := s.Kube.Get(ctx, client.ObjectKey{Name: claim.Spec.VolumeName}, pv); err != nil {
			return nil, fmt.Errorf("cannot get persistent volume %s: %w", claim.Spec.VolumeName, err)
		}
		if pv.Spec.CSI != nil && pv.Spec.CSI.Driver == handle.Driver &&
			pv.Spec.CSI.VolumeAttributes[share.ExportAttribute] == "" {
			resource := handle.Resource(pv.Spec.CSI.VolumeHandle)
			out = append(out, resource)
		}
	}
	return out, nil
}
