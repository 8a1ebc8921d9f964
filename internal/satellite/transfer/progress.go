package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// saveInterval is the minimum time between two progress saves. After a crash, the data since the last save is
// transferred again.
const saveInterval = 5 * time.Second

// downloadProgress is the progress of a volume download. All objects before the object Key are durable on
// disk, and so is that object up to Checkpoint. The zero value means the beginning.
type downloadProgress struct {
	Key        string              `json:"key"`
	Checkpoint shipping.Checkpoint `json:"mark"`
}

// objectIndex returns the index of the object at which the download resumes.
func (d downloadProgress) objectIndex(v link.ShipVolume) int {
	return max(slices.IndexFunc(v.Objects, func(o link.ShipObject) bool { return o.Key == d.Key }), 0)
}

// completedBytes returns the number of bytes that do not need to be fetched again.
func (d downloadProgress) completedBytes(v link.ShipVolume) (n int64) {
	for _, o := range v.Objects[:d.objectIndex(v)] {
		n += o.Bytes
	}
	for _, o := range v.Objects {
		if o.Key == d.Key {
			for _, p := range o.Parts[:min(max(d.Checkpoint.Parts, 0), len(o.Parts))] {
				n += p.Bytes
			}
		}
	}
	return n
}

// resumePosition returns the position at which a download resumes. Saved progress is valid only if the device
// is the same and unmodified. It is therefore not used for a restore test, whose file system check writes to
// the device, or for an incremental download, which starts from a new copy of its base.
func (t *transfer) resumePosition(
	ctx context.Context, v link.ShipVolume, d Device, access provider.Access,
) (downloadProgress, error) {
	isNewDevice := d.Observed == nil || slices.ContainsFunc(access.Open, func(s provider.Step) bool {
		return s.Effect == provider.EffectCreate
	})
	resumable := !t.job.CheckFileSystem && v.BaseUUID == "" && access.UnzeroedChunkBytes == 0
	if !isNewDevice && resumable {
		return loadProgress[downloadProgress](ctx, t, v), nil
	}
	if t.m.cfg.StateDir == "" {
		return downloadProgress{}, nil
	}
	if err := t.m.cfg.Host.Remove(ctx, t.m.progressFile(t.job, v)); err != nil {
		return downloadProgress{}, fmt.Errorf("cannot remove the progress of an earlier download: %w", err)
	}
	return downloadProgress{}, nil
}

func (m *Manager) progressFile(job link.ShipJob, v link.ShipVolume) string {
	return path.Join(m.cfg.StateDir, fmt.Sprintf("%s-%s-%d%s.json", job.Kind, fileID(job), v.Number, v.Suffix))
}

// fileID escapes a job's ID for use in a file name, because another cluster may have chosen the ID.
func fileID(job link.ShipJob) string { return url.PathEscape(job.ID) }

// progressSaver returns a function that saves the progress of a transfer, so that it can resume after a
// restart. If flush is not nil, it is called first to make the transferred data durable.
func progressSaver[P any](ctx context.Context, t *transfer, v link.ShipVolume, flush func() error) func(P) error {
	if t.m.cfg.StateDir == "" {
		return nil
	}
	var last time.Time
	return func(p P) error {
		if time.Since(last) < saveInterval {
			return nil
		}
		defer func() { last = time.Now() }()
		data, err := json.Marshal(p)
		if err == nil && flush != nil {
			err = flush()
		}
		if err != nil {
			return err
		}
		return t.m.cfg.Host.WriteFile(ctx, hostio.File{Path: t.m.progressFile(t.job, v), Data: data})
	}
}

// uploadSaver is like progressSaver, but never skips the progress that precedes the completion of an object.
func (t *transfer) uploadSaver(ctx context.Context, v link.ShipVolume) func(shipping.Progress) error {
	save := progressSaver[shipping.Progress](ctx, t, v, nil)
	if save == nil {
		return nil
	}
	return func(p shipping.Progress) error {
		if p.Completing {
			return progressSaver[shipping.Progress](ctx, t, v, nil)(p)
		}
		return save(p)
	}
}

// loadProgress reads the saved progress of a transfer. If the file is missing or unreadable, the transfer
// starts from the beginning.
func loadProgress[P any](ctx context.Context, t *transfer, v link.ShipVolume) P {
	var p, zero P
	if t.m.cfg.StateDir == "" {
		return zero
	}
	data, err := t.m.cfg.Host.ReadFile(ctx, t.m.progressFile(t.job, v))
	if err == nil {
		err = json.Unmarshal(data, &p)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.m.cfg.Log.Warn("cannot read the progress of a transfer; starting from the beginning", "res",
			t.job.Resource, "err", err)
		return zero
	}
	return p
}

// sweepProgress removes the progress files of transfers that are no longer requested.
func (m *Manager) sweepProgress(jobs []link.ShipJob) {
	if m.cfg.StateDir == "" {
		return
	}
	for _, prefix := range []string{string(link.ShipUpload) + "-", string(link.ShipDownload) + "-"} {
		files, err := m.cfg.Host.Glob(m.cfg.Lifetime, path.Join(m.cfg.StateDir, prefix+"*.json"))
		for _, f := range files {
			if err == nil && !slices.ContainsFunc(jobs, func(j link.ShipJob) bool {
				return strings.HasPrefix(path.Base(f), prefix+fileID(j))
			}) {
				err = m.cfg.Host.Remove(m.cfg.Lifetime, f)
			}
		}
		if err != nil {
			m.cfg.Log.Warn("failed to remove the progress files of old transfers", "err", err)
		}
	}
}

func (m *Manager) removeProgress(job link.ShipJob) {
	if m.cfg.StateDir == "" || (job.Kind != link.ShipUpload && job.Kind != link.ShipDownload) {
		return
	}
	for _, v := range slices.Backward(job.Volumes) {
		if err := m.cfg.Host.Remove(m.cfg.Lifetime, m.progressFile(job, v)); err != nil {
			m.cfg.Log.Warn("failed to remove the progress file of a transfer", "res", job.Resource, "err", err)
		}
	}
}
