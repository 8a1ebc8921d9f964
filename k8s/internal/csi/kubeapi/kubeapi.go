// Package kubeapi reads the few objects of Kubernetes that CSI calls do not carry. It does without
// client-go, which would double the driver's memory on every node.
package kubeapi

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"
)

const account = "/var/run/secrets/kubernetes.io/serviceaccount/"

// ErrNotFound is the error for an object, or a kind of objects, that does not exist.
var ErrNotFound = errors.New("not found")

// Client reads from an API server.
type Client struct {
	// URL is the server's, without a path.
	URL  string
	HTTP *http.Client
	// TokenFile is read for each call, since the kubelet rotates the token; empty sends none.
	TokenFile string
}

// InCluster gives a client with the pod's service account, or nil where there is none.
func InCluster(getenv func(string) string) *Client {
	authority, err := os.ReadFile(account + "ca.crt")
	roots := x509.NewCertPool()
	if err != nil || !roots.AppendCertsFromPEM(authority) {
		return nil
	}
	return &Client{URL: "https://" + net.JoinHostPort(getenv("KUBERNETES_SERVICE_HOST"), getenv("KUBERNETES_SERVICE_PORT")), TokenFile: account + "token",
		HTTP: &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 10, IdleConnTimeout: time.Minute,
			TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}}}}
}

func (c *Client) get(ctx context.Context, into any, segments ...string) error {
	path := ""
	for _, s := range segments {
		path += "/" + url.PathEscape(s)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.URL+path, nil)
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	if c.TokenFile != "" {
		token, err := os.ReadFile(c.TokenFile)
		if err != nil {
			return fmt.Errorf("read the service account's token: %w", err)
		}
		req.Header.Set("Authorization", "Bearer "+string(token))
	}
	answer, err := c.HTTP.Do(req)
	if err != nil {
		return fmt.Errorf("read %s: %w", path, err)
	}
	defer answer.Body.Close()
	switch answer.StatusCode {
	case http.StatusOK:
		return json.NewDecoder(answer.Body).Decode(into)
	case http.StatusNotFound:
		return fmt.Errorf("read %s: %w", path, ErrNotFound)
	case http.StatusForbidden:
		return fmt.Errorf("read %s: forbidden; allow it in the ClusterRole linstor-csi-controller", path)
	}
	return fmt.Errorf("read %s: Kubernetes answers %s", path, answer.Status)
}
