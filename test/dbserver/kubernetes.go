package dbserver

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Kubernetes starts a Kubernetes API server and its etcd. Like 'kubectl proxy', the returned address accepts
// plain HTTP and grants full access without authentication.
func Kubernetes(t testing.TB) *Server {
	t.Helper()
	binary := findBinary(t, "kube-apiserver")
	backend := Etcd(t)
	dir, addr := tempDir(t), FreeAddr(t)
	key, tokens := filepath.Join(dir, "key.pem"), filepath.Join(dir, "tokens.csv")
	runCommand(t, dir, "openssl", "genrsa", "-out", key, "2048") // required service account key; never used
	if err := os.WriteFile(tokens, []byte("secret,admin,1,system:masters\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	target := &url.URL{Scheme: "https", Host: addr}
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Header.Set("Authorization", "Bearer secret")
		},
		Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}},
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) {
			w.WriteHeader(http.StatusBadGateway)
		},
	}
	proxyServer := httptest.NewServer(proxy)
	t.Cleanup(proxyServer.Close)
	return start(t, &Server{
		Addr:       strings.TrimPrefix(proxyServer.URL, "http://"),
		Dir:        dir,
		Backend:    backend,
		checkReady: checkReadyz,
		argv: []string{binary, "--etcd-servers", "http://" + backend.Addr, "--cert-dir", filepath.Join(dir, "cert"),
			"--bind-address", "127.0.0.1", "--secure-port", portOf(addr),
			"--advertise-address", "127.0.0.1", "--service-cluster-ip-range", "10.96.0.0/16",
			"--service-account-issuer", "https://kubernetes.default.svc",
			"--service-account-key-file", key, "--service-account-signing-key-file", key, "--token-auth-file", tokens,
			"--authorization-mode", "RBAC", "--allow-privileged"},
	})
}

func checkReadyz(ctx context.Context, s *Server) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+s.Addr+"/readyz", nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the API server responded with %s", resp.Status)
	}
	return nil
}
