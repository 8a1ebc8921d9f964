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
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// TestAPICertificates checks that the operator presents its certificate to a controller that requires one,
// and reports a missing secret.
func TestAPICertificates(t *testing.T) {
	b := newFixture(t)
	server := httptest.NewUnstartedServer(b.sim.Controller().API())
	server.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	server.StartTLS()
	defer server.Close()
	b.NewStorageClient = func(address, _ string, c *tls.Config) (*storage.Client, error) {
		return storage.New(storage.Config{Controllers: []string{address}, TLS: c})
	}
	b.create(parseYAML[v1.LinstorCluster](t,
		`{metadata: {name: linstorcluster}, spec: {apiTLS: {}, externalController: {url: "`+server.URL+`"}}}`))
	available := func() *metav1.Condition {
		_, _ = (&Cluster{Common: b.Common}).Reconcile(t.Context(), request("linstorcluster"))
		c := &v1.LinstorCluster{}
		b.get("linstorcluster", c)
		return meta.FindStatusCondition(c.Status.Conditions.Conditions, v1.Available)
	}
	if c := available(); c.Status != metav1.ConditionFalse || !strings.Contains(c.Message, "linstor-client-tls") {
		t.Errorf("without the secret, the condition is %+v", c)
	}
	key, err := x509.MarshalPKCS8PrivateKey(server.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	crt := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	b.create(&corev1.Secret{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: "linstor-client-tls"},
		Data: map[string][]byte{
			"ca.crt": crt, "tls.crt": crt, "tls.key": pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})},
	})
	b.startPods()
	if c := available(); c.Status != metav1.ConditionTrue {
		t.Errorf("with the secret, the condition is %+v", c)
	}
}

func TestReplacedTokenIsRevoked(t *testing.T) {
	b := newFixture(t)
	b.create(parseYAML[v1.LinstorCluster](t, `{metadata: {name: linstorcluster}}`))
	b.reconcileAll()
	if err := b.Delete(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{
		Namespace: ns,
		Name:      poolsSecret,
	}}); err != nil {
		t.Fatal(err)
	}
	b.reconcileAll()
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
