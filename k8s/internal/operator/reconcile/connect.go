package reconcile

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// connect gives a client of the cluster's controller.
func (r *Common) connect(ctx context.Context, c v1.ClusterReference) (*storage.Client, error) {
	token, err := r.ownToken(ctx)
	if err != nil {
		return nil, err
	}
	return r.connectWith(ctx, c, token, true)
}

func (r *Common) ownToken(ctx context.Context) (string, error) {
	s := &corev1.Secret{}
	if err := r.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: tokenSecret}, s); err != nil {
		return "", fmt.Errorf("read the token for the controller: %w", err)
	}
	return string(s.Data["token"]), nil
}

// connectWith returns a client with a token and, if withCertificate is set and the API has TLS, the operator's certificate.
func (r *Common) connectWith(ctx context.Context, c v1.ClusterReference, token string, withCertificate bool) (*storage.Client, error) {
	at := "http://linstor-controller." + r.Namespace + ".svc:3370"
	var conf *tls.Config
	if c.ClientSecretName != "" {
		at = "https://linstor-controller." + r.Namespace + ".svc:3371"
		var err error
		if conf, err = r.certificates(ctx, c); err != nil {
			return nil, err
		}
		if !withCertificate {
			conf.Certificates = nil
		}
	}
	if c.ExternalController != nil {
		at = c.ExternalController.URL
	}
	return r.Storage(at, token, conf)
}

// certificates reads the operator's certificate and the authority of the controller's.
func (r *Common) certificates(ctx context.Context, c v1.ClusterReference) (*tls.Config, error) {
	own := &corev1.Secret{}
	if err := r.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: c.ClientSecretName}, own); err != nil {
		return nil, fmt.Errorf("apiTLS: read the operator's certificate: %w", err)
	}
	pair, err := tls.X509KeyPair(own.Data["tls.crt"], own.Data["tls.key"])
	if err != nil {
		return nil, fmt.Errorf("apiTLS: secret %s, keys tls.crt and tls.key: %w", own.Name, err)
	}
	ca, err := r.authority(ctx, own, c.CAReference)
	if err != nil {
		return nil, err
	}
	conf := &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}, RootCAs: x509.NewCertPool()}
	if !conf.RootCAs.AppendCertsFromPEM(ca) {
		return nil, fmt.Errorf("apiTLS: there is no authority's certificate in PEM format; put it into the key ca.crt of secret %s, or name another object in caReference", own.Name)
	}
	return conf, nil
}

func (r *Common) authority(ctx context.Context, own *corev1.Secret, ref *v1.CAReference) ([]byte, error) {
	if ref == nil {
		return own.Data["ca.crt"], nil
	}
	key, at := cmp.Or(ref.Key, "ca.crt"), client.ObjectKey{Namespace: r.Namespace, Name: ref.Name}
	if ref.Kind == "ConfigMap" {
		m := &corev1.ConfigMap{}
		if err := r.Get(ctx, at, m); err != nil {
			return nil, fmt.Errorf("apiTLS: caReference: %w", err)
		}
		return []byte(m.Data[key]), nil
	}
	s := &corev1.Secret{}
	if err := r.Get(ctx, at, s); err != nil {
		return nil, fmt.Errorf("apiTLS: caReference: %w", err)
	}
	return s.Data[key], nil
}
