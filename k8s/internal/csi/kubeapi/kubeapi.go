// Package kubeapi reads the few Kubernetes objects that CSI requests do not include.
//
// It uses only the REST client of client-go and decodes just the fields that it needs. The typed clients would
// link all API types into the driver, which runs on every node, and increase its memory use.
package kubeapi

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/client-go/rest"
)

const requestTimeout = 20 * time.Second

// Client reads objects from the Kubernetes API server.
type Client struct {
	rest *rest.RESTClient
}

// New returns a client for the API server that cfg describes.
func New(cfg *rest.Config) (*Client, error) {
	cfg = rest.CopyConfig(cfg)
	cfg.Timeout = requestTimeout
	cfg.QPS = -1 // no client-side rate limit
	cfg.NegotiatedSerializer = serializer.NewCodecFactory(runtime.NewScheme()).WithoutConversion()
	c, err := rest.UnversionedRESTClientFor(cfg)
	if err != nil {
		return nil, fmt.Errorf("cannot create the Kubernetes client: %w", err)
	}
	return &Client{rest: c}, nil
}

// InCluster returns a client that uses the pod's service account. It returns a nil client and no error if the
// process runs outside Kubernetes or in a pod without a service account token.
func InCluster() (*Client, error) {
	cfg, err := rest.InClusterConfig()
	if errors.Is(err, rest.ErrNotInCluster) || errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the service account token: %w", err)
	}
	return New(cfg)
}

// coreRequest starts a GET request in the core API group.
func (c *Client) coreRequest() *rest.Request { return c.rest.Get().AbsPath("/api/v1") }

// fetch sends a request and decodes the JSON response into out. It does not retry, because the CSI sidecars do.
func fetch(ctx context.Context, req *rest.Request, out any) error {
	body, err := req.MaxRetries(0).DoRaw(ctx)
	if apierrors.IsForbidden(err) {
		return fmt.Errorf("cannot read %s: forbidden; allow it in the ClusterRole linstor-csi-controller",
			req.URL().Path)
	}
	if err != nil {
		return fmt.Errorf("cannot read %s: %w", req.URL().Path, err)
	}
	return json.Unmarshal(body, out)
}
