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
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// connect returns a client for the cluster's controller.
func (r *Common) connect(ctx context.Context, c v1.ClusterReference) (*storage.Client, error) {
	token, err := r.adminToken(ctx)
	if err != nil {
		return nil, err
	}
	return r.connectWith(ctx, c, token, true)
}

func (r *Common) adminToken(ctx context.Context) (string, error) {
	s := &corev1.Secret{}
	if err := r.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: adminTokenSecret}, s); err != nil {
		return "", fmt.Errorf("cannot read the token for the controller: %w", err)
	}
	return string(s.Data["token"]), nil
}

// connectWith returns a client with a token and, if withCertificate is set and the API has TLS, the
// operator's certificate.
func (r *Common) connectWith(
	ctx context.Context, c v1.ClusterReference, token string, withCertificate bool,
) (*storage.Client, error) {
	address := "http://linstor-controller." + r.Namespace + ".svc:3370"
	var conf *tls.Config
	if c.ClientSecretName != "" {
		address = "https://linstor-controller." + r.Namespace + ".svc:3371"
		var err error
		if conf, err = r.tlsConfig(ctx, c); err != nil {
			return nil, err
		}
		if !withCertificate {
			conf.Certificates = nil
		}
	}
	if c.ExternalController != nil {
		address = c.ExternalController.URL
	}
	return r.NewStorageClient(address, token, conf)
}

// tlsConfig returns a TLS configuration with the operator's client certificate and the CA of the controller's
// certificate.
func (r *Common) tlsConfig(ctx context.Context, c v1.ClusterReference) (*tls.Config, error) {
	clientSecret := &corev1.Secret{}
	if err := r.Get(ctx, client.ObjectKey{Namespace: r.Namespace, Name: c.ClientSecretName}, clientSecret); err != nil {
		return nil, fmt.Errorf("apiTLS: cannot read the operator's certificate: %w", err)
	}
	pair, err := tls.X509KeyPair(clientSecret.Data["tls.crt"], clientSecret.Data["tls.key"])
	if err != nil {
		return nil, fmt.Errorf("apiTLS: secret %s, keys tls.crt and tls.key: %w", clientSecret.Name, err)
	}
	ca, err := r.caCertificate(ctx, clientSecret, c.CAReference)
	if err != nil {
		return nil, err
	}
	conf := &tls.Config{
		MinVersion:   tls.VersionTLS12,
		Certificates: []tls.Certificate{pair},
		RootCAs:      x509.NewCertPool(),
	}
	if !conf.RootCAs.AppendCertsFromPEM(ca) {
		return nil, fmt.Errorf("apiTLS: no CA certificate in PEM format found; put it in the key ca.crt of secret %s, "+
			"or name another object in caReference", clientSecret.Name)
	}
	return conf, nil
}

func (r *Common) caCertificate(ctx context.Context, clientSecret *corev1.Secret, ref *v1.CAReference) ([]byte, error) {
	if ref == nil {
		return clientSecret.Data["ca.crt"], nil
	}
	key, name := cmp.Or(ref.Key, "ca.crt"), client.ObjectKey{Namespace: r.Namespace, Name: ref.Name}
	if ref.Kind == "ConfigMap" {
		m := &corev1.ConfigMap{}
		if err := r.Get(ctx, name, m); err != nil {
			return nil, fmt.Errorf("apiTLS: caReference: %w", err)
		}
		return []byte(m.Data[key]), nil
	}
	s := &corev1.Secret{}
	if err := r.Get(ctx, name, s); err != nil {
		return nil, fmt.Errorf("apiTLS: caReference: %w", err)
	}
	return s.Data[key], nil
}
