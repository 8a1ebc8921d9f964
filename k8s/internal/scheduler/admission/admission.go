// Package admission implements the webhook that assigns the scheduler to new pods that use volumes of the driver.
//
// It never rejects a pod. A pod about which it cannot decide keeps the default scheduler.
//
// A mutating webhook can put anything into a pod, and no policy can distinguish its changes from the original.
// The webhook therefore runs in the operator, which is a cluster administrator anyway, and not in the scheduler.
package admission

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"sync/atomic"

	admissionv1 "k8s.io/api/admission/v1"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

const (
	maxRequestBytes = 8 << 20
	assignPatch     = `[{"op": "add", "path": "/spec/schedulerName", "value": "linstor"}]`
)

// Webhook handles the admission requests for new pods.
type Webhook struct {
	// Kube is an uncached Kubernetes client.
	Kube client.Client
	Log  *slog.Logger
	// Namespace is the namespace of the storage cluster, whose pods must not depend on the scheduler.
	Namespace string

	cert atomic.Pointer[tls.Certificate]
}

// ServeHTTP responds to an AdmissionReview.
func (h *Webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	var pod corev1.Pod
	err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes)).Decode(&review)
	if err != nil || review.Request == nil || json.Unmarshal(review.Request.Object.Raw, &pod) != nil {
		http.Error(w, "the request is not an AdmissionReview for a pod", http.StatusBadRequest)
		return
	}
	response := &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: true}
	needed, err := h.needsScheduler(r.Context(), review.Request.Namespace, &pod.Spec)
	if needed {
		err = h.checkScheduler(r.Context())
	}
	if err != nil {
		h.Log.Warn("a pod keeps the default scheduler",
			"namespace", review.Request.Namespace, "error", err)
	} else if needed {
		response.Patch, response.PatchType = []byte(assignPatch), new(admissionv1.PatchTypeJSONPatch)
	}
	w.Header().Set("Content-Type", "application/json")
	review.Request, review.Response = nil, response
	if err := json.NewEncoder(w).Encode(review); err != nil {
		h.Log.Warn("failed to send the response to the API server", "error", err)
	}
}

// checkScheduler fails unless the scheduler is ready, because a pod would wait for it.
func (h *Webhook) checkScheduler(ctx context.Context) error {
	d := &appsv1.Deployment{}
	if err := h.Kube.Get(ctx, client.ObjectKey{Namespace: h.Namespace, Name: "linstor-scheduler"}, d); err != nil {
		return fmt.Errorf("cannot get the scheduler's deployment: %w", err)
	}
	if d.Status.ReadyReplicas == 0 {
		return fmt.Errorf("the deployment %s is not ready", d.Name)
	}
	return nil
}

func (h *Webhook) needsScheduler(ctx context.Context, namespace string, pod *corev1.PodSpec) (bool, error) {
	if namespace == h.Namespace || pod.NodeName != "" || pod.SchedulerName != corev1.DefaultSchedulerName {
		return false, nil
	}
	for _, v := range pod.Volumes {
		claim := &corev1.PersistentVolumeClaim{}
		switch {
		case v.PersistentVolumeClaim != nil:
			key := client.ObjectKey{Namespace: namespace, Name: v.PersistentVolumeClaim.ClaimName}
			if err := h.Kube.Get(ctx, key, claim); client.IgnoreNotFound(err) != nil {
				return false, fmt.Errorf("cannot get claim %s: %w", key.Name, err)
			} else if err != nil {
				continue
			}
		case v.Ephemeral != nil && v.Ephemeral.VolumeClaimTemplate != nil:
			claim.Spec = v.Ephemeral.VolumeClaimTemplate.Spec
		default:
			continue
		}
		if ok, err := h.usesDriver(ctx, &claim.Spec); ok || err != nil {
			return ok, err
		}
	}
	return false, nil
}

// usesDriver reports whether a claim has a volume of the driver, or will get one from its class.
func (h *Webhook) usesDriver(ctx context.Context, claim *corev1.PersistentVolumeClaimSpec) (bool, error) {
	if claim.VolumeName != "" {
		pv := &corev1.PersistentVolume{}
		if err := h.Kube.Get(ctx, client.ObjectKey{Name: claim.VolumeName}, pv); client.IgnoreNotFound(err) != nil {
			return false, fmt.Errorf("cannot get persistent volume %s: %w", claim.VolumeName, err)
		}
		return pv.Spec.CSI != nil && pv.Spec.CSI.Driver == handle.Driver, nil
	}
	classes := &storagev1.StorageClassList{}
	if err := h.Kube.List(ctx, classes); err != nil {
		return false, fmt.Errorf("cannot list the storage classes: %w", err)
	}
	return slices.ContainsFunc(classes.Items, func(c storagev1.StorageClass) bool {
		isChosen := c.Annotations["storageclass.kubernetes.io/is-default-class"] == "true"
		if claim.StorageClassName != nil {
			isChosen = c.Name == *claim.StorageClassName
		}
		return isChosen && c.Provisioner == handle.Driver
	}), nil
}
