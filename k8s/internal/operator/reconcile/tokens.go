package reconcile

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

const monitoringSecret = "linstor-monitoring-token"

// readerTokens gives the pods on the nodes, and Prometheus, tokens that can only read. The
// administrator of an external controller decides about its tokens.
func (r *Cluster) readerTokens(ctx context.Context, s *storage.Client, c *v1.LinstorCluster) error {
	if c.Spec.ExternalController != nil {
		return nil
	}
	if err := r.readerToken(ctx, s, c, manifest.NodeTokenSecret, "CSI node plugins and HA agents"); err != nil {
		return err
	}
	if wanted, err := r.hasKind("monitoring.coreos.com", "ServiceMonitor"); !wanted {
		return err
	}
	return r.readerToken(ctx, s, c, monitoringSecret, "Prometheus")
}

// readerToken stores a new token in a secret, unless that has one which the controller accepts. A
// token stops working when it is revoked, or when the database is replaced.
func (r *Cluster) readerToken(ctx context.Context, s *storage.Client, c *v1.LinstorCluster, name, user string) error {
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: name}}
	if err := r.Get(ctx, client.ObjectKeyFromObject(secret), secret); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("read the secret %s: %w", name, err)
	}
	if token := string(secret.Data["token"]); token != "" {
		if rejected, err := r.rejects(ctx, c, token); !rejected {
			return err
		}
	}
	store := func(c client.Client, token string) error {
		target := secret.DeepCopy()
		_, err := controllerutil.CreateOrUpdate(ctx, c, target, func() error {
			target.Data = map[string][]byte{"token": []byte(token)}
			return nil
		})
		return err
	}
	// A token that cannot be stored would be created again in every pass.
	if err := store(client.NewDryRunClient(r.Client), "trial"); err != nil {
		return fmt.Errorf("write the secret %s: %w", name, err)
	}
	made, err := s.Controller.CreateToken(ctx, api.CreateAuthToken{Description: user, Role: "reader"})
	if err != nil {
		return fmt.Errorf("create a token for %s, or put one into the secret %s: %w", user, name, err)
	}
	return store(r.Client, made.Ref("token"))
}

func (r *Cluster) rejects(ctx context.Context, c *v1.LinstorCluster, token string) (bool, error) {
	s, err := r.connectWith(ctx, plan.Reference(c), token)
	if err != nil {
		return false, err
	}
	defer s.Close()
	_, err = s.Controller.Properties(ctx)
	refusal, ok := errors.AsType[*storage.APIError](err)
	return ok && refusal.Status == http.StatusUnauthorized, err
}
