package agent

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

// saveEvery bounds how often the progress is written down: what was moved since is moved again
// after a crash.
const saveEvery = 5 * time.Second

// downloaded is how far the download of a volume has come: the objects before Key, and that object up
// to a mark, are durable on the disk. The zero value is the beginning.
type downloaded struct {
	Key  string        `json:"key"`
	Mark shipping.Mark `json:"mark"`
}

// index is that of the object with which the download goes on.
func (d downloaded) index(v link.ShipVolume) int {
	return max(slices.IndexFunc(v.Objects, func(o link.ShipObject) bool { return o.Key == d.Key }), 0)
}

// bytes is how much of the objects need not be fetched again.
func (d downloaded) bytes(v link.ShipVolume) (n int64) {
	for _, o := range v.Objects[:d.index(v)] {
		n += o.Bytes
	}
	for _, o := range v.Objects {
		if o.Key == d.Key {
			for _, p := range o.Parts[:min(max(d.Mark.Parts, 0), len(o.Parts))] {
				n += p.Bytes
			}
		}
	}
	return n
}

// resumeAt is where a download goes on. Progress counts only for the very device that it was made on, as
// it was left: the check of a drill writes to it, and an increment begins with a new copy of its base.
func (w *shipWork) resumeAt(ctx context.Context, v link.ShipVolume, d shipDevice, way provider.Access) (downloaded, error) {
	anew := d.have == nil || slices.ContainsFunc(way.Open, func(s provider.Step) bool { return s.Effect == provider.EffectCreate })
	if !anew && !w.job.Check && v.BaseUUID == "" && way.UnzeroedChunk == 0 {
		return keptProgress[downloaded](ctx, w, v), nil
	}
	if w.a.cfg.StateDir == "" {
		return downloaded{}, nil
	}
	if err := w.a.cfg.Host.Remove(ctx, w.a.progressFile(w.job, v)); err != nil {
		return downloaded{}, fmt.Errorf("forget the progress of an earlier download: %w", err)
	}
	return downloaded{}, nil
}

func (a *Agent) progressFile(job link.ShipJob, v link.ShipVolume) string {
	return path.Join(a.cfg.StateDir, fmt.Sprintf("%s-%s-%d%s.json", job.Kind, fileID(job), v.Number, v.Suffix))
}

// fileID is the id of a job as a part of a file's name: another cluster may have chosen it.
func fileID(job link.ShipJob) string { return url.PathEscape(job.ID) }

// keepProgress writes down how far a transfer is, so that it goes on after a restart. flush, unless it
// is nil, makes true on the disk what is written down.
func keepProgress[P any](ctx context.Context, w *shipWork, v link.ShipVolume, flush func() error) func(P) error {
	if w.a.cfg.StateDir == "" {
		return nil
	}
	var last time.Time
	return func(p P) error {
		if time.Since(last) < saveEvery {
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
		return w.a.cfg.Host.WriteFile(ctx, hostio.File{Path: w.a.progressFile(w.job, v), Data: data})
	}
}

// keptProgress reads how far a transfer was; nothing, or nothing that can be read, begins anew.
func keptProgress[P any](ctx context.Context, w *shipWork, v link.ShipVolume) P {
	var p, none P
	if w.a.cfg.StateDir == "" {
		return none
	}
	data, err := w.a.cfg.Host.ReadFile(ctx, w.a.progressFile(w.job, v))
	if err == nil {
		err = json.Unmarshal(data, &p)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		w.a.cfg.Log.Warn("the progress of a transfer cannot be read; it begins anew", "res", w.job.Resource, "err", err)
		return none
	}
	return p
}

// sweepProgress removes the progress of transfers that nobody asks for any more.
func (a *Agent) sweepProgress(jobs []link.ShipJob) {
	if a.cfg.StateDir == "" {
		return
	}
	for _, prefix := range []string{string(link.ShipUpload) + "-", string(link.ShipDownload) + "-"} {
		files, err := a.cfg.Host.Glob(a.life.ctx, path.Join(a.cfg.StateDir, prefix+"*.json"))
		for _, f := range files {
			if err == nil && !slices.ContainsFunc(jobs, func(j link.ShipJob) bool { return strings.HasPrefix(path.Base(f), prefix+fileID(j)) }) {
				err = a.cfg.Host.Remove(a.life.ctx, f)
			}
		}
		if err != nil {
			a.cfg.Log.Warn("remove the progress of transfers that have ended", "err", err)
		}
	}
}

func (a *Agent) forgetProgress(job link.ShipJob) {
	if a.cfg.StateDir == "" || job.Kind != link.ShipUpload && job.Kind != link.ShipDownload {
		return
	}
	for _, v := range slices.Backward(job.Volumes) {
		if err := a.cfg.Host.Remove(a.life.ctx, a.progressFile(job, v)); err != nil {
			a.cfg.Log.Warn("remove the progress of a transfer", "res", job.Resource, "err", err)
		}
	}
}
