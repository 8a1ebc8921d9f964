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
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

const (
	// group is the API group of the one kind of object.
	group  = "internal.holdfast-storage.github.io"
	plural = "databasechunks"
	kind   = "DatabaseChunk"
	// account is where a pod has what it needs to reach the API server.
	account = "/var/run/secrets/kubernetes.io/serviceaccount/"
)

// Statuses that mean something here.
const (
	notFound = http.StatusNotFound
	conflict = http.StatusConflict
)

// api reaches the objects of one namespace.
type api struct {
	base, namespace string
	http            *http.Client
	// tokenFile is read for each call, as Kubernetes exchanges tokens; empty for none.
	tokenFile string
}

// object is a chunk, or the head.
type object struct {
	APIVersion string   `json:"apiVersion"`
	Kind       string   `json:"kind"`
	Metadata   metadata `json:"metadata"`
	// Head is the head's content as JSON, Data a part of a piece.
	Head string `json:"head,omitempty"`
	Data []byte `json:"data,omitempty"`
}

type metadata struct {
	Name    string            `json:"name"`
	Version string            `json:"resourceVersion,omitempty"`
	Labels  map[string]string `json:"labels,omitempty"`
}

// connect finds the API server.
func connect(from store.Source) (*api, error) {
	a := &api{namespace: "default", http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: readers, DialContext: (&net.Dialer{Timeout: attempt}).DialContext}}}
	if address := strings.TrimPrefix(strings.TrimPrefix(from.URL, Scheme), ":"); address != "" {
		u, err := url.Parse(address)
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return nil, apierror.New(v1.FailSQL, "The controller's database in Kubernetes cannot be used.").
				Because("db.connection_url is neither k8s nor k8s:http://HOST:PORT").Fix("Write k8s in a pod, or the address that 'kubectl proxy' prints.")
		}
		a.base, a.namespace = strings.TrimRight(u.Scheme+"://"+u.Host+u.Path, "/"), cmp.Or(u.Query().Get("namespace"), a.namespace)
		return a, nil
	}
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" {
		return nil, apierror.New(v1.FailSQL, "The controller's database in Kubernetes cannot be used.").
			Because("db.connection_url is k8s, and this is no pod of Kubernetes").Fix("Name another database, or remove db.connection_url to use the file db.path.")
	}
	authority, err := os.ReadFile(account + "ca.crt")
	namespace, err2 := os.ReadFile(account + "namespace")
	if err := errors.Join(err, err2); err != nil {
		return nil, fmt.Errorf("read the pod's service account: %w", err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	a.http.Transport.(*http.Transport).TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
	a.base, a.namespace, a.tokenFile = "https://"+net.JoinHostPort(host, port), strings.TrimSpace(string(namespace)), account+"token"
	return a, nil
}

// errNoResponse marks a request that may have been applied although its response is missing or truncated.
var errNoResponse = errors.New("no complete response from the API server")

// refusal is an answer that says no.
type refusal struct {
	status  int
	message string
}

func (r *refusal) Error() string { return fmt.Sprintf("%s (%d)", r.message, r.status) }

func is(err error, status int) bool {
	r, ok := errors.AsType[*refusal](err)
	return ok && r.status == status
}

// call sends one request and reads the answer.
func (a *api) call(ctx context.Context, method, path, accept string, in, out any) error {
	var body io.Reader
	if in != nil {
		text, err := json.Marshal(in)
		if err != nil {
			return err
		}
		body = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(ctx, method, a.base+path, body)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Accept", accept)
	if a.tokenFile != "" {
		token, err := os.ReadFile(a.tokenFile)
		if err != nil {
			return fmt.Errorf("read the pod's token: %w", err)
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
		var said struct {
			Message string `json:"message"`
		}
		_ = json.Unmarshal(text, &said) // who answers may be a proxy
		return &refusal{r.StatusCode, cmp.Or(said.Message, http.StatusText(r.StatusCode))}
	}
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(text, out); err != nil {
		return fmt.Errorf("%w: %w", errNoResponse, err)
	}
	return nil
}

const asJSON = "application/json"

func (a *api) folder() string {
	return "/apis/" + group + "/v1/namespaces/" + url.PathEscape(a.namespace) + "/" + plural
}

func (a *api) read(ctx context.Context, name string) (object, error) {
	var o object
	err := a.call(ctx, http.MethodGet, a.folder()+"/"+name, asJSON, nil, &o)
	return o, err
}

// write makes an object (POST) or replaces the version of it that o has (PUT).
func (a *api) write(ctx context.Context, method, name string, o object) (version string, err error) {
	o.APIVersion, o.Kind, o.Metadata.Name = group+"/v1", kind, name
	path := a.folder()
	if method == http.MethodPut {
		path += "/" + name
	}
	// Only the version is wanted of the answer.
	var out struct {
		Metadata metadata `json:"metadata"`
	}
	err = a.call(ctx, method, path, "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,"+asJSON, o, &out)
	return out.Metadata.Version, err
}

func (a *api) remove(ctx context.Context, name string) error {
	err := a.call(ctx, http.MethodDelete, a.folder()+"/"+name, asJSON, nil, nil)
	if is(err, notFound) {
		return nil
	}
	return err
}

// list lists the objects, without their content.
func (a *api) list(ctx context.Context) ([]metadata, error) {
	var list struct {
		Items []struct {
			Metadata metadata `json:"metadata"`
		} `json:"items"`
	}
	err := a.call(ctx, http.MethodGet, a.folder(), "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1", nil, &list)
	var out []metadata
	for _, i := range list.Items {
		out = append(out, i.Metadata)
	}
	return out, err
}

func (a *api) names(ctx context.Context) ([]string, error) {
	all, err := a.list(ctx)
	var out []string
	for _, m := range all {
		out = append(out, m.Name)
	}
	return out, err
}

// define makes the kind of object known to the API server.
func (a *api) define(ctx context.Context) error {
	schema := map[string]any{"type": "object", "properties": map[string]any{"head": map[string]string{"type": "string"}, "data": map[string]string{"type": "string", "format": "byte"}}}
	return a.call(ctx, http.MethodPost, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", asJSON, map[string]any{
		"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": map[string]string{"name": plural + "." + group},
		"spec": map[string]any{"group": group, "scope": "Namespaced", "names": map[string]string{"kind": kind, "plural": plural},
			"versions": []any{map[string]any{"name": "v1", "served": true, "storage": true, "schema": map[string]any{"openAPIV3Schema": schema}}}},
	}, nil)
}
