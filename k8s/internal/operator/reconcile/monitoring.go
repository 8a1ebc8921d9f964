package reconcile

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/api/v1"
)

const monitoringSecret = "linstor-monitoring-token"

// monitoringToken gives the ServiceMonitor a token that can only read, unless it has one.
func (r *Cluster) monitoringToken(ctx context.Context, s *storage.Client, c *v1.LinstorCluster) error {
	if c.Spec.ExternalController != nil {
		return nil // there is no Service to monitor
	}
	if wanted, err := r.hasKind("monitoring.coreos.com", "ServiceMonitor"); !wanted {
		return err
	}
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: monitoringSecret}}
	if err := r.Get(ctx, client.ObjectKeyFromObject(secret), secret); !apierrors.IsNotFound(err) {
		return err
	}
	// A token that cannot be stored would be made again in every pass.
	if err := r.Create(ctx, secret.DeepCopy(), client.DryRunAll); err != nil {
		return fmt.Errorf("make the secret %s: %w", monitoringSecret, err)
	}
	made, err := s.Controller.CreateToken(ctx, api.CreateAuthToken{Description: "Prometheus", Role: "reader"})
	if err != nil {
		return fmt.Errorf("make a token for Prometheus, or put one into the secret %s: %w", monitoringSecret, err)
	}
	secret.StringData = map[string]string{"token": made.Ref("token")}
	return r.Create(ctx, secret)
}
