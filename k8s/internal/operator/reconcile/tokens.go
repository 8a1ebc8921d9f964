package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

const (
	monitoringSecret = "linstor-monitoring-token"
	poolsSecret      = "linstor-pools-token"
	// tokenCheckInterval limits the requests for secrets, which are not cached, when passes follow each other
	// quickly.
	tokenCheckInterval = 45 * time.Second
)

// componentToken describes a token that the operator keeps in a secret.
type componentToken struct{ secret, role, description string }

// ensureComponentTokens provides each component with a token that has the least privileged role it needs.
func (r *Cluster) ensureComponentTokens(ctx context.Context, s *storage.Client, c *v1.LinstorCluster) error {
	if time.Since(r.tokensCheckedAt) < tokenCheckInterval {
		return nil
	}
	tokens := []componentToken{
		{manifest.NodeTokenSecret, "reader", "operator: CSI node plugins, HA agents and scheduler"},
		{manifest.ProvisionerTokenSecret, "provisioner", "operator: CSI controller"},
		{poolsSecret, "pool-creator", "operator: storage pools from LVM tags"},
		{manifest.AffinityTokenSecret, "operator", "operator: affinity controller"},
	}
	monitored, err := r.hasKind("monitoring.coreos.com", "ServiceMonitor")
	if monitored && c.Spec.ExternalController == nil {
		tokens = append(tokens, componentToken{monitoringSecret, "reader", "operator: Prometheus"})
	}
	for _, t := range tokens {
		err = cmp.Or(err, r.ensureToken(ctx, s, c, t))
	}
	if err == nil {
		r.tokensCheckedAt = time.Now()
	}
	return err
}

// ensureToken stores a new token in a secret, unless the secret holds a token that the controller accepts. A
// token stops working when it is revoked or when the database is replaced.
func (r *Cluster) ensureToken(ctx context.Context, s *storage.Client, c *v1.LinstorCluster, t componentToken) error {
	name := t.secret
	secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: name}}
	if err := r.Get(ctx, client.ObjectKeyFromObject(secret), secret); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot read the secret %s: %w", name, err)
	}
	if token := string(secret.Data["token"]); token != "" {
		if rejected, err := r.isTokenRejected(ctx, c, token); !rejected {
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
	// Write the secret as a dry run first. If it cannot be written, a new token would otherwise be created in
	// every pass.
	if err := store(client.NewDryRunClient(r.Client), "trial"); err != nil {
		return fmt.Errorf("cannot write the secret %s: %w", name, err)
	}
	token, err := r.newToken(ctx, s, c, t)
	if err != nil {
		return fmt.Errorf("cannot create a token with the role %s, or put one into the secret %s: %w",
			t.role, name, err)
	}
	if err := store(r.Client, token); err != nil || c.Spec.ExternalController != nil {
		return err // on an external controller, other clusters may have tokens with this description
	}
	return revokeReplaced(ctx, s, t)
}

// revokeReplaced revokes all tokens of a component except the newest.
func revokeReplaced(ctx context.Context, s *storage.Client, t componentToken) error {
	all, err := s.Controller.Tokens(ctx)
	var ids []int64
	for _, have := range all.List {
		if have.Description == t.description && have.DeletedAt == "" {
			ids = append(ids, have.ID)
		}
	}
	slices.Sort(ids)
	for _, id := range ids[:max(0, len(ids)-1)] {
		_, deleteErr := s.Controller.DeleteToken(ctx, id)
		err = errors.Join(err, deleteErr)
	}
	if err != nil {
		return fmt.Errorf("cannot revoke the previous token of secret %s: %w", t.secret, err)
	}
	return nil
}

// newToken creates a token. An external controller may refuse, because it is too old or the operator is not
// an administrator. The component then gets the token that the user provided to the operator.
func (r *Cluster) newToken(
	ctx context.Context, s *storage.Client, c *v1.LinstorCluster, t componentToken,
) (string, error) {
	created, err := s.Controller.CreateToken(ctx, api.CreateAuthToken{Description: t.description, Role: t.role})
	if err == nil {
		return created.Ref("token"), nil
	}
	if _, refused := errors.AsType[*storage.APIError](err); !refused || c.Spec.ExternalController == nil {
		return "", err
	}
	err = r.recordEvent(ctx, c, corev1.EventTypeWarning, "TokenShared", fmt.Sprintf(
		"the external controller did not create a token (%v), so the secret %s gets the token of %s; "+
			"replace it with a token that has the role %s", err, t.secret, adminTokenSecret, t.role))
	if err != nil {
		return "", err
	}
	return r.adminToken(ctx)
}

func (r *Cluster) isTokenRejected(ctx context.Context, c *v1.LinstorCluster, token string) (bool, error) {
	// Omit the client certificate, because it would authenticate the request even if the token is invalid. An
	// external controller may require the certificate, however.
	s, err := r.connectWith(ctx, plan.ClusterRef(c), token, c.Spec.ExternalController != nil)
	if err != nil {
		return false, err
	}
	defer s.Close()
	_, err = s.Controller.Properties(ctx)
	apiErr, ok := errors.AsType[*storage.APIError](err)
	return ok && apiErr.Status == http.StatusUnauthorized, err
}
