package admission

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// name is the name of the webhook's Service, its MutatingWebhookConfiguration and the secret with its certificate.
const name = "linstor-scheduler-admission"

// publish makes the API server trust the webhook's certificate, and returns the certificate. It returns nil if the
// webhook is not installed.
func (h *Webhook) publish(ctx context.Context) (*tls.Certificate, error) {
	config := &registrationv1.MutatingWebhookConfiguration{}
	if err := h.Kube.Get(ctx, client.ObjectKey{Name: name}, config); apierrors.IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("cannot get the MutatingWebhookConfiguration %s: %w", name, err)
	}
	// All replicas of the operator serve the webhook, so they share the certificate.
	secret := &corev1.Secret{}
	err := h.Kube.Get(ctx, client.ObjectKey{Namespace: h.Namespace, Name: name}, secret)
	if apierrors.IsNotFound(err) {
		if secret, err = newSecret(h.Namespace); err == nil {
			err = h.Kube.Create(ctx, secret)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot provide the secret %s: %w", name, err)
	}
	cert, err := tls.X509KeyPair(secret.Data[corev1.TLSCertKey], secret.Data[corev1.TLSPrivateKeyKey])
	if err != nil {
		return nil, fmt.Errorf("the secret %s is invalid; delete it: %w", name, err)
	}
	// The API server writes nothing if the certificate is unchanged.
	patch := client.StrategicMergeFrom(config.DeepCopy())
	for i := range config.Webhooks {
		config.Webhooks[i].ClientConfig.CABundle = secret.Data[corev1.TLSCertKey]
	}
	if err := h.Kube.Patch(ctx, config, patch); err != nil {
		return nil, fmt.Errorf("cannot store the certificate in the MutatingWebhookConfiguration %s: %w", name, err)
	}
	return &cert, nil
}

// newSecret returns a secret with a self-signed certificate for the webhook's Service.
func newSecret(namespace string) (*corev1.Secret, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("cannot generate the webhook's key: %w", err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the webhook's key: %w", err)
	}
	template := &x509.Certificate{
		DNSNames:    []string{name + "." + namespace + ".svc"},
		NotBefore:   time.Now().AddDate(0, 0, -1),
		NotAfter:    time.Now().AddDate(20, 0, 0),
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("cannot create the webhook's certificate: %w", err)
	}
	return &corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name},
		Type:       corev1.SecretTypeTLS,
		Data: map[string][]byte{
			corev1.TLSCertKey:       pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}),
			corev1.TLSPrivateKeyKey: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}),
		},
	}, nil
}
