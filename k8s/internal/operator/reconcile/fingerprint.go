package reconcile

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// clusterConfigMap names the ConfigMap with the cluster fingerprint. Satellites accept only a controller of
// the cluster with that fingerprint.
const clusterConfigMap = "linstor-cluster"

// ensureFingerprint creates the ConfigMap unless it exists. A satellite's pod cannot start without it, so no
// running pod may be replaced until then.
func (r *Satellite) ensureFingerprint(ctx context.Context, s *v1.LinstorSatellite) error {
	err := r.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: clusterConfigMap}, &corev1.ConfigMap{})
	if !apierrors.IsNotFound(err) {
		return err
	}
	c, err := r.connect(ctx, s.Spec.ClusterRef)
	if err != nil {
		return err
	}
	defer c.Close()
	return r.publishFingerprint(ctx, c, s)
}

// publishFingerprint writes the controller's cluster fingerprint to the ConfigMap that the satellites' pods
// wait for. Like the token and the database, the ConfigMap outlives the LinstorCluster, so that satellites
// can restart without the controller.
func (r *Satellite) publishFingerprint(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite) error {
	version, err := c.Controller.Version(ctx)
	if err != nil {
		return waitingError{"the controller cannot be reached: " + err.Error()}
	}
	if version.Cluster == "" {
		return errors.New("the controller reports no cluster fingerprint, which the satellites need; " +
			"upgrade it to the operator's version of Holdfast")
	}
	m := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: r.Namespace, Name: clusterConfigMap}}
	op, err := controllerutil.CreateOrUpdate(ctx, r.Client, m, func() error {
		m.Data = map[string]string{"fingerprint": version.Cluster}
		return nil
	})
	if client.IgnoreAlreadyExists(err) != nil {
		return fmt.Errorf("cannot write the cluster fingerprint to ConfigMap %s: %w", clusterConfigMap, err)
	}
	if op != controllerutil.OperationResultUpdated {
		return nil
	}
	return r.recordEvent(ctx, s, corev1.EventTypeWarning, "ClusterChanged",
		"the controller has a new database or has rotated its CA, and now belongs to cluster "+version.Cluster+
			"; new satellites accept it once their pods have restarted, "+
			"and after a new database the satellites of the previous cluster reject it")
}
