package crd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

const (
	// group is the API group of the custom resource.
	group  = "internal.holdfast-storage.github.io"
	plural = "databasechunks"
	kind   = "DatabaseChunk"
	// serviceAccountDir holds a pod's credentials for the API server.
	serviceAccountDir = "/var/run/secrets/kubernetes.io/serviceaccount/"
)

// HTTP status codes that the store handles.
const (
	notFound = http.StatusNotFound
	conflict = http.StatusConflict
)

// apiClient accesses the objects in one namespace.
type apiClient struct {
	baseURL, namespace string
	http               *http.Client
	// tokenFile is read for every request, because Kubernetes rotates tokens. It is empty if no token is
	// used.
	tokenFile string
}

// kubeObject is a Kubernetes object of the database: a chunk or the head.
type kubeObject struct {
	APIVersion string   `json:"apiVersion"`
	Kind       string   `json:"kind"`
	Metadata   metadata `json:"metadata"`
	// Head is the head's content as JSON. Data is one chunk of a segment.
	Head string `json:"head,omitempty"`
	Data []byte `json:"data,omitempty"`
}

type metadata struct {
	Name    string            `json:"name"`
	Version string            `json:"resourceVersion,omitempty"`
	Labels  map[string]string `json:"labels,omitempty"`
}

// connect returns a client for the API server.
func connect(src store.Source) (*apiClient, error) {
	a := &apiClient{
		namespace: "default",
		http: &http.Client{Transport: &http.Transport{
			MaxIdleConnsPerHost: maxParallelReads,
			DialContext:         (&net.Dialer{Timeout: attemptTimeout}).DialContext,
		}},
	}
	if address := strings.TrimPrefix(strings.TrimPrefix(src.URL, Scheme), ":"); address != "" {
		u, err := url.Parse(address)
		if err != nil || u.Host == "" || !slices.Contains([]string{"http", "https"}, u.Scheme) {
			return nil, apierror.New(v1.FailSQL, "The controller's database in Kubernetes cannot be used.").
				Because("db.connection_url is neither k8s nor k8s:http://HOST:PORT").
				Fix("If the controller runs in a pod, use k8s. If it does not, " +
					"append the address that 'kubectl proxy' prints.")
		}
		a.baseURL = strings.TrimRight(u.Scheme+"://"+u.Host+u.Path, "/")
		a.namespace = cmp.Or(u.Query().Get("namespace"), a.namespace)
		return a, nil
	}
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" {
		return nil, apierror.New(v1.FailSQL, "The controller's database in Kubernetes cannot be used.").
			Because("db.connection_url is k8s, but the controller is not running in a Kubernetes pod").
			Fix("Configure another database, or remove db.connection_url to use the file db.path.")
	}
	caCert, err := os.ReadFile(serviceAccountDir + "ca.crt")
	namespace, err2 := os.ReadFile(serviceAccountDir + "namespace")
	if err := errors.Join(err, err2); err != nil {
		return nil, fmt.Errorf("cannot read the pod's service account: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(caCert)
	a.http.Transport.(*http.Transport).TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	a.baseURL = "https://" + net.JoinHostPort(host, port)
	a.namespace = strings.TrimSpace(string(namespace))
	a.tokenFile = serviceAccountDir + "token"
	return a, nil
}

// errNoResponse marks a request that may have been applied although its response is missing or truncated.
var errNoResponse = errors.New("no complete response from the API server")

// statusError is an error response from the API server.
type statusError struct {
	status  int
	message string
}

func (r *statusError) Error() string { return fmt.Sprintf("%s (%d)", r.message, r.status) }

func hasStatus(err error, status int) bool {
	r, ok := errors.AsType[*statusError](err)
	return ok && r.status == status
}

// request sends one request and decodes the response into out.
func (a *apiClient) request(ctx context.Context, method, path, accept string, in, out any) error {
	var body io.Reader
	if in != nil {
		text, err := json.Marshal(in)
		if err != nil {
			return err
		}
		body = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(ctx, method, a.baseURL+path, body)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Accept", accept)
	if a.tokenFile != "" {
		token, err := os.ReadFile(a.tokenFile)
		if err != nil {
			return fmt.Errorf("cannot read the pod's token: %w", err)
		}
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	}
	r, err := a.http.Do(req)
	if err != nil {
		return fmt.Errorf("%w: %w", errNoResponse, err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		return fmt.Errorf("%w: %w", errNoResponse, err)
	}
	if r.StatusCode >= http.StatusBadRequest {
		var status struct {
			Message string `json:"message"`
		}
		_ = json.Unmarshal(text, &status) // a proxy's response may not be JSON
		return &statusError{r.StatusCode, cmp.Or(status.Message, http.StatusText(r.StatusCode))}
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(text, out); err != nil {
		return fmt.Errorf("%w: %w", errNoResponse, err)
	}
	return nil
}

const mediaTypeJSON = "application/json"

func (a *apiClient) collectionPath() string {
	return "/apis/" + group + "/v1/namespaces/" + url.PathEscape(a.namespace) + "/" + plural
}

func (a *apiClient) read(ctx context.Context, name string) (kubeObject, error) {
	var o kubeObject
	err := a.request(ctx, http.MethodGet, a.collectionPath()+"/"+name, mediaTypeJSON, nil, &o)
	return o, err
}

// write creates an object (POST) or replaces the version given in o (PUT).
func (a *apiClient) write(ctx context.Context, method, name string, o kubeObject) (version string, err error) {
	o.APIVersion, o.Kind, o.Metadata.Name = group+"/v1", kind, name
	path := a.collectionPath()
	if method == http.MethodPut {
		path += "/" + name
	}
	// Only the resource version of the response is needed.
	var out struct {
		Metadata metadata `json:"metadata"`
	}
	err = a.request(ctx, method, path, "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,"+mediaTypeJSON, o,
		&out)
	return out.Metadata.Version, err
}

func (a *apiClient) remove(ctx context.Context, name string) error {
	err := a.request(ctx, http.MethodDelete, a.collectionPath()+"/"+name, mediaTypeJSON, nil, nil)
	if hasStatus(err, notFound) {
		return nil
	}
	return err
}

// list returns the metadata of all objects.
func (a *apiClient) list(ctx context.Context) ([]metadata, error) {
	var list struct {
		Items []struct {
			Metadata metadata `json:"metadata"`
		} `json:"items"`
	}
	err := a.request(ctx, http.MethodGet, a.collectionPath(),
		"application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1", nil, &list)
	var out []metadata
	for _, i := range list.Items {
		out = append(out, i.Metadata)
	}
	return out, err
}

func (a *apiClient) names(ctx context.Context) ([]string, error) {
	all, err := a.list(ctx)
	var out []string
	for _, m := range all {
		out = append(out, m.Name)
	}
	return out, err
}

// createCRD creates the CustomResourceDefinition.
func (a *apiClient) createCRD(ctx context.Context) error {
	schema := map[string]any{
		"type": "object",
		"properties": map[string]any{
			"head": map[string]string{"type": "string"},
			"data": map[string]string{"type": "string", "format": "byte"},
		},
	}
	return a.request(ctx, http.MethodPost, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", mediaTypeJSON,
		map[string]any{
			"apiVersion": "apiextensions.k8s.io/v1",
			"kind":       "CustomResourceDefinition",
			"metadata":   map[string]string{"name": plural + "." + group},
			"spec": map[string]any{
				"group": group,
				"scope": "Namespaced",
				"names": map[string]string{"kind": kind, "plural": plural},
				"versions": []any{map[string]any{
					"name":    "v1",
					"served":  true,
					"storage": true,
					"schema":  map[string]any{"openAPIV3Schema": schema},
				}},
			},
		}, nil)
}
