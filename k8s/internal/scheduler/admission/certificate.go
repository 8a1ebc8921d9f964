package admission

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// name is the name of the webhook's Service and of its MutatingWebhookConfiguration.
const name = "linstor-scheduler-admission"

// NewCertificate returns a self-signed certificate for the webhook's Service. Its key exists only in this process,
// so it needs neither a secret nor a renewal.
func NewCertificate(namespace string) (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("cannot generate the webhook's key: %w", err)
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
		return tls.Certificate{}, fmt.Errorf("cannot create the webhook's certificate: %w", err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, nil
}

// Publish makes the API server trust a certificate. It does nothing if the webhook is not installed, and the API
// server writes nothing if the certificate is unchanged.
func Publish(ctx context.Context, kube client.Client, cert tls.Certificate) error {
	config := &unstructured.Unstructured{}
	config.SetAPIVersion("admissionregistration.k8s.io/v1")
	config.SetKind("MutatingWebhookConfiguration")
	config.SetName(name)
	bundle := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]})
	patch := fmt.Appendf(nil, `[{"op": "add", "path": "/webhooks/0/clientConfig/caBundle", "value": %q}]`,
		base64.StdEncoding.EncodeToString(bundle))
	if err := kube.Patch(ctx, config, client.RawPatch(types.JSONPatchType, patch)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot store the certificate in the MutatingWebhookConfiguration %s: %w", name, err)
	}
	return nil
}
