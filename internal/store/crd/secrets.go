package crd

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/internal/store"
)

const (
	// backupLabel has the time of the backup that a Secret is a part of, partsLabel the number of its parts.
	backupLabel  = "holdfast.storage/database-backup"
	partsLabel   = "holdfast.storage/parts"
	backupLayout = "20060102-150405"
	// partBytes stays below the limit of 1 MiB for a Secret.
	partBytes = 900 << 10
	// secretsTimeout bounds each operation, because the controller's periodic tasks wait for it.
	secretsTimeout = time.Minute
)

// Secrets stores database backups in the Secrets of a namespace, where they outlive the controller's pod.
// A backup is a gzip stream, cut into parts whose names sort in order. Secrets implements dbcopy.Archive.
type Secrets struct{ api *api }

// OpenSecrets returns the archive in the namespace of the calling pod.
func OpenSecrets() (Secrets, error) {
	if os.Getenv("KUBERNETES_SERVICE_HOST") == "" {
		return Secrets{}, errors.New("the controller does not run in a Kubernetes pod; remove the setting")
	}
	a, err := connect(store.Source{URL: Scheme})
	return Secrets{a}, err
}

type secret struct {
	Metadata  secretMetadata    `json:"metadata"`
	Type      string            `json:"type,omitempty"`
	Immutable bool              `json:"immutable,omitempty"`
	Data      map[string][]byte `json:"data,omitempty"`
}

type secretMetadata struct {
	Name   string            `json:"name"`
	Labels map[string]string `json:"labels"`
}

func (s Secrets) path() string {
	return "/api/v1/namespaces/" + url.PathEscape(s.api.namespace) + "/secrets"
}

// parts returns the Secrets of each backup, without their data, by the value of backupLabel.
func (s Secrets) parts(ctx context.Context) (map[string][]secret, error) {
	var list struct {
		Items []secret `json:"items"`
	}
	path := s.path() + "?labelSelector=" + url.QueryEscape(backupLabel)
	if err := s.api.call(ctx, http.MethodGet, path, asMetadataList, nil, &list); err != nil {
		return nil, fmt.Errorf("list the Secrets with database backups: %w", err)
	}
	out := map[string][]secret{}
	for _, item := range list.Items {
		stamp := item.Metadata.Labels[backupLabel]
		out[stamp] = append(out[stamp], item)
	}
	return out, nil
}

func isComplete(parts []secret) bool {
	return parts[0].Metadata.Labels[partsLabel] == strconv.Itoa(len(parts))
}

// List returns the times of the backups that have all their parts, in ascending order.
func (s Secrets) List(ctx context.Context) ([]time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, secretsTimeout)
	defer cancel()
	all, err := s.parts(ctx)
	var out []time.Time
	for stamp, parts := range all {
		if at, err := time.Parse(backupLayout, stamp); err == nil && isComplete(parts) {
			out = append(out, at)
		}
	}
	slices.SortFunc(out, time.Time.Compare)
	return out, err
}

// Write stores a backup and returns the label selector of its Secrets. It first deletes the parts of
// interrupted backups, which would otherwise fill the namespace's quota.
func (s Secrets) Write(ctx context.Context, at time.Time, content func(io.Writer) error) (string, error) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	if err := errors.Join(content(z), z.Close()); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, secretsTimeout)
	defer cancel()
	if err := s.removeIf(ctx, func(_ string, parts []secret) bool { return !isComplete(parts) }); err != nil {
		return "", err
	}
	stamp := at.UTC().Format(backupLayout)
	parts := slices.Collect(slices.Chunk(packed.Bytes(), partBytes))
	labels := map[string]string{backupLabel: stamp, partsLabel: strconv.Itoa(len(parts))}
	for i, data := range parts {
		name := fmt.Sprintf("linstor-database-backup-%s-%03d", stamp, i)
		part := secret{Metadata: secretMetadata{name, labels}, Type: backupLabel, Immutable: true, Data: map[string][]byte{"part": data}}
		if err := s.api.call(ctx, http.MethodPost, s.path(), asJSON, part, nil); err != nil {
			return "", fmt.Errorf("create the Secret %s: %w", name, err)
		}
	}
	return backupLabel + "=" + stamp, nil
}

// Remove deletes the Secrets of a backup.
func (s Secrets) Remove(ctx context.Context, at time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, secretsTimeout)
	defer cancel()
	return s.removeIf(ctx, func(stamp string, _ []secret) bool { return stamp == at.UTC().Format(backupLayout) })
}

func (s Secrets) removeIf(ctx context.Context, unwanted func(stamp string, parts []secret) bool) error {
	all, err := s.parts(ctx)
	if err != nil {
		return err
	}
	for stamp, parts := range all {
		if !unwanted(stamp, parts) {
			continue
		}
		for _, p := range parts {
			err := s.api.call(ctx, http.MethodDelete, s.path()+"/"+p.Metadata.Name, asJSON, nil, nil)
			if err != nil && !is(err, notFound) {
				return fmt.Errorf("delete the Secret %s: %w", p.Metadata.Name, err)
			}
		}
	}
	return nil
}
