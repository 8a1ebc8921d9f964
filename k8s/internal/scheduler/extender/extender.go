// Package extender answers the scheduler of Kubernetes, which asks on which nodes a pod's
// volumes can be used and where they are nearest.
//
// Pods are never held up because the storage controller is away: all nodes are then the same.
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

	"github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
	"github.com/holdfast-storage/holdfast/k8s/internal/scheduler"
)

// maxRequest bounds a request; one with whole nodes is large.
const maxRequest = 64 << 20

// Server answers the scheduler.
type Server struct {
	// Kube reads from the API itself.
	Kube    client.Client
	Storage *storage.Client
	Log     *slog.Logger
	// Namespace is that of the node properties that are topology keys, Keys those by which
	// nodes are near to each other.
	Namespace string
	Keys      []string
}

// Handler serves /filter and /prioritize, and /healthz.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("POST /filter", func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, s.filter) })
	mux.HandleFunc("POST /prioritize", func(w http.ResponseWriter, r *http.Request) { s.serve(w, r, s.prioritize) })
	return mux
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request, answer func(context.Context, extenderv1.ExtenderArgs) any) {
	var args extenderv1.ExtenderArgs
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequest)).Decode(&args); err != nil || args.Pod == nil {
		http.Error(w, fmt.Sprintf("the request is none of a scheduler: pod is missing or not JSON (%v)", err), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(answer(r.Context(), args)); err != nil {
		s.Log.Warn("the scheduler has gone", "error", err)
	}
}

func (s *Server) filter(ctx context.Context, args extenderv1.ExtenderArgs) any {
	c := s.look(ctx, args.Pod)
	out := extenderv1.ExtenderFilterResult{FailedNodes: extenderv1.FailedNodesMap{}}
	fits := func(node string) bool {
		if c == nil {
			return true
		}
		why := c.Why(node)
		if why != "" {
			out.FailedNodes[node] = why
		}
		return why == ""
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
	c := s.look(ctx, args.Pod)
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

// look asks for the pod's volumes; nil if it has none here or nobody knows.
func (s *Server) look(ctx context.Context, pod *corev1.Pod) *scheduler.Cluster {
	names, err := s.volumes(ctx, pod)
	if err == nil && len(names) == 0 {
		return nil
	}
	c := &scheduler.Cluster{Namespace: s.Namespace, Keys: s.Keys}
	var all []v1.ResourceWithVolumes
	if err == nil {
		all, err = s.Storage.Resources.View(ctx, storage.Filter("resources", names...))
	}
	if err == nil {
		c.Nodes, err = s.Storage.Nodes.List(ctx)
	}
	if err != nil {
		s.Log.Warn("all nodes are the same for a pod", "namespace", pod.Namespace, "pod", pod.Name, "error", err)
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

// volumes lists the resources that a pod's claims are bound to. Claims without a volume yet
// get one where the pod goes, and every node reaches a volume that is served by NFS.
func (s *Server) volumes(ctx context.Context, pod *corev1.Pod) ([]string, error) {
	var out []string
	for _, v := range pod.Spec.Volumes {
		name := ""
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
			return nil, fmt.Errorf("look for claim %s: %w", name, err)
		}
		if claim.Spec.VolumeName == "" {
			continue
		}
		pv := &corev1.PersistentVolume{}
		if err := s.Kube.Get(ctx, client.ObjectKey{Name: claim.Spec.VolumeName}, pv); err != nil {
			return nil, fmt.Errorf("look for volume %s: %w", claim.Spec.VolumeName, err)
		}
		if pv.Spec.CSI != nil && pv.Spec.CSI.Driver == handle.Driver && pv.Spec.CSI.VolumeAttributes[share.Export] == "" {
			resource := handle.Resource(pv.Spec.CSI.VolumeHandle)
			out = append(out, resource)
		}
	}
	return out, nil
}
