package admission

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"testing"

	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
	"github.com/holdfast-storage/holdfast/test/dbserver"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const (
	namespace = "piraeus-datastore"
	accounts  = "system:serviceaccount:" + namespace + ":"
)

// TestOnAPIServer checks with the shipped roles that the operator serves the webhook, and that the scheduler's
// account can neither reconfigure nor impersonate it.
func TestOnAPIServer(t *testing.T) {
	tools.Need(t, "kubectl")
	server := "http://" + dbserver.Kubernetes(t).Addr
	kubectl := func(args string) string {
		c := exec.Command("kubectl", strings.Fields("--server "+server+" -n "+namespace+" "+args)...)
		c.Env = append(os.Environ(), "KUBECONFIG="+os.DevNull, "KUBECACHEDIR="+t.TempDir())
		out, err := c.CombinedOutput()
		return fmt.Sprint(string(out), err)
	}
	for _, args := range []string{"apply -k ../../../deploy/operator", "apply -k ../../../deploy/scheduler",
		`patch deployment linstor-scheduler --subresource status -p {"status":{"replicas":1,"readyReplicas":1}}`,
	} {
		if out := kubectl(args); !strings.HasSuffix(out, "<nil>") {
			t.Fatal(out)
		}
	}
	operator := must(client.New(&rest.Config{Host: server, QPS: -1,
		Impersonate: rest.ImpersonationConfig{UserName: accounts + "piraeus-operator-controller-manager"},
	}, client.Options{}))
	checkReplicas(t, operator)

	service := &corev1.Service{}
	must(0, operator.Get(t.Context(), client.ObjectKey{Namespace: namespace, Name: name}, service))
	if got := service.Spec.Selector["app.kubernetes.io/component"]; got != "piraeus-operator" {
		t.Errorf("the webhook is served by %s", got)
	}
	for _, args := range []string{
		"patch mutatingwebhookconfiguration " + name + ` -p {"webhooks":[]}`,
		"get secret " + name, "create secret generic other", "delete service " + name,
		"patch service " + name + ` -p {"spec":{"selector":{"a":"b"}}}`,
	} {
		if out := kubectl("--as " + accounts + "linstor-scheduler " + args); !strings.Contains(out, "forbidden") {
			t.Errorf("the scheduler may %s: %s", args, out)
		}
	}
	// kubectl reads an object before it patches it, so that the attempt above could fail for the wrong verb.
	for _, verb := range []string{"patch", "update"} {
		ask := "auth can-i " + verb + " mutatingwebhookconfigurations/" + name + " --as " + accounts
		if out := kubectl(ask + "linstor-scheduler"); !strings.Contains(out, "no\n") {
			t.Errorf("the scheduler may %s the webhook: %s", verb, out)
		}
	}
}

// checkReplicas checks that two replicas of the operator assign the scheduler, and that both have the certificate
// that the API server trusts.
func checkReplicas(t *testing.T, operator client.Client) {
	must(0, operator.Create(t.Context(), parse[corev1.PersistentVolume](`{metadata: {name: ours}, spec: {
		capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce],
		csi: {driver: linstor.csi.linbit.com, volumeHandle: a}}}`)))
	review := string(must(yaml.YAMLToJSON([]byte(`{request: {namespace: shop, object: {spec: {
		schedulerName: default-scheduler, volumes: [{persistentVolumeClaim: {claimName: missing}},
		{ephemeral: {volumeClaimTemplate: {spec: {volumeName: ours}}}}]}}}}`))))
	var addresses []string
	for range 2 {
		h := &Webhook{Kube: operator, Log: slog.New(slog.DiscardHandler), Namespace: namespace}
		addresses = append(addresses, dbserver.FreeAddr(t))
		go h.Run(t.Context(), addresses[len(addresses)-1])
		for _, address := range addresses {
			kubetest.Eventually(t, "JSONPatch", func() string { return post(t, operator, address, review) })
		}
	}
}

// post sends a review as the API server would, and returns the response or the error.
func post(t *testing.T, kube client.Client, address, review string) string {
	config, roots := &registrationv1.MutatingWebhookConfiguration{}, x509.NewCertPool()
	must(0, kube.Get(t.Context(), client.ObjectKey{Name: name}, config))
	hook := config.Webhooks[0]
	if *hook.FailurePolicy != registrationv1.Ignore {
		t.Fatalf("the failure policy is %s", *hook.FailurePolicy)
	}
	roots.AppendCertsFromPEM(hook.ClientConfig.CABundle)
	host := hook.ClientConfig.Service.Name + "." + hook.ClientConfig.Service.Namespace + ".svc"
	c := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: host}}}
	resp, err := c.Post("https://"+address, "application/json", strings.NewReader(review))
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	return string(must(io.ReadAll(resp.Body)))
}
