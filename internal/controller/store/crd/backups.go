package crd

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
)

const (
	// backupLabel holds the time of the backup to which a chunk belongs, and partsLabel the number of its
	// parts.
	backupLabel  = "holdfast.storage/database-backup"
	partsLabel   = "holdfast.storage/parts"
	backupLayout = "20060102-150405"
	// partBytes stays below the API server's object size limit even after base64 encoding.
	partBytes = 700 << 10
	// backupTimeout bounds each operation, because the controller's periodic tasks wait for it.
	backupTimeout = time.Minute
)

// Backups stores database backups in Kubernetes, where they outlive the controller's pod. A backup is a gzip
// stream, split into chunks whose names sort in order. Backups implements pitr.Archive.
//
// The chunks are not Secrets, because permission to create and read Secrets would allow obtaining the token
// of any service account in the namespace.
type Backups struct{ api *apiClient }

// OpenBackups returns the archive in the namespace of the calling pod.
func OpenBackups() (Backups, error) {
	if os.Getenv("KUBERNETES_SERVICE_HOST") == "" {
		return Backups{}, errors.New("the controller is not running in a Kubernetes pod; remove the setting")
	}
	a, err := connect(store.Source{URL: Scheme})
	return Backups{a}, err
}

// parts returns the chunks of each backup by the value of backupLabel.
func (b Backups) parts(ctx context.Context) (map[string][]metadata, error) {
	all, err := b.api.list(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list the database backups: %w", err)
	}
	out := map[string][]metadata{}
	for _, m := range all {
		if stamp := m.Labels[backupLabel]; stamp != "" {
			out[stamp] = append(out[stamp], m)
		}
	}
	return out, nil
}

func isComplete(parts []metadata) bool {
	return parts[0].Labels[partsLabel] == strconv.Itoa(len(parts))
}

// List returns the times of the backups that have all their parts, in ascending order.
func (b Backups) List(ctx context.Context) ([]time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	all, err := b.parts(ctx)
	var out []time.Time
	for stamp, parts := range all {
		if at, err := time.Parse(backupLayout, stamp); err == nil && isComplete(parts) {
			out = append(out, at)
		}
	}
	slices.SortFunc(out, time.Time.Compare)
	return out, err
}

// Write stores a backup and returns the label selector of its chunks. It first deletes the parts of
// interrupted backups, which would otherwise fill the namespace's quota.
func (b Backups) Write(ctx context.Context, at time.Time, content func(io.Writer) error) (string, error) {
	var packed bytes.Buffer
	z := gzip.NewWriter(&packed)
	if err := errors.Join(content(z), z.Close()); err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	if err := b.removeIf(ctx, func(_ string, parts []metadata) bool { return !isComplete(parts) }); err != nil {
		return "", err
	}
	stamp := at.UTC().Format(backupLayout)
	parts := slices.Collect(slices.Chunk(packed.Bytes(), partBytes))
	labels := map[string]string{backupLabel: stamp, partsLabel: strconv.Itoa(len(parts))}
	for i, data := range parts {
		name := fmt.Sprintf("backup-%s-%03d", stamp, i)
		if _, err := b.api.write(ctx, http.MethodPost, name, kubeObject{
			Metadata: metadata{Labels: labels},
			Data:     data,
		}); err != nil {
			return "", fmt.Errorf("cannot create chunk %s: %w", name, err)
		}
	}
	return backupLabel + "=" + stamp, nil
}

// Remove deletes the chunks of a backup.
func (b Backups) Remove(ctx context.Context, at time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, backupTimeout)
	defer cancel()
	return b.removeIf(ctx, func(stamp string, _ []metadata) bool { return stamp == at.UTC().Format(backupLayout) })
}

func (b Backups) removeIf(ctx context.Context, unwanted func(stamp string, parts []metadata) bool) error {
	all, err := b.parts(ctx)
	if err != nil {
		return err
	}
	for stamp, parts := range all {
		if !unwanted(stamp, parts) {
			continue
		}
		for _, p := range parts {
			if err := b.api.remove(ctx, p.Name); err != nil {
				return fmt.Errorf("cannot delete chunk %s: %w", p.Name, err)
			}
		}
	}
	return nil
}
