package reconcile

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// TestAPICertificates: the operator shows its certificate to a controller that asks for one,
// and says what is missing.
func TestAPICertificates(t *testing.T) {
	b := start(t)
	server := httptest.NewUnstartedServer(b.machines.Controller().API())
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	b.Storage = func(at, _ string, c *tls.Config) (*storage.Client, error) {
		return storage.New(storage.Config{Controllers: []string{at}, TLS: c})
	}
	b.create(object[v1.LinstorCluster](t, `{metadata: {name: linstorcluster}, spec: {apiTLS: {}, externalController: {url: "`+server.URL+`"}}}`))
	available := func() *metav1.Condition {
		_, _ = (&Cluster{Common: b.Common}).Reconcile(t.Context(), request("linstorcluster"))
		c := &v1.LinstorCluster{}
		b.get("linstorcluster", c)
		return meta.FindStatusCondition(c.Status.Conditions.Conditions, v1.Available)
	}
	if c := available(); c.Status != metav1.ConditionFalse || !strings.Contains(c.Message, "linstor-client-tls") {
		t.Errorf("without the secret it says %+v", c)
	}
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	crt := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	b.create(&corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "linstor-client-tls"}, Data: map[string][]byte{
		"ca.crt": crt, "tls.crt": crt, "tls.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})}})
	b.startPods()
	if c := available(); c.Status != metav1.ConditionTrue {
		t.Errorf("with the secret it says %+v", c)
	}
}

func TestReplacedTokenIsRevoked(t *testing.T) {
	b := start(t)
	b.create(object[v1.LinstorCluster](t, `{metadata: {name: linstorcluster}}`))
	b.pass()
	if err := b.Delete(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: poolsSecret}}); err != nil {
		t.Fatal(err)
	}
	b.pass()
	all, err := b.storage.Controller.Tokens(t.Context())
	var valid []string
	for _, token := range all.List {
		if token.DeletedAt == "" {
			valid = append(valid, fmt.Sprint(token.ID, " ", token.Role))
		}
	}
	if got := strings.Join(valid, ", "); err != nil || got != "1 reader, 2 provisioner, 4 operator, 5 pool-creator" {
		t.Errorf("the valid tokens are %s: %v", got, err)
	}
}
