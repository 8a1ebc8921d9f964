package promoter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// recordPrefix is the path prefix of the files that record the configuration with which services were started
// on this node. The next run of the satellite needs it to stop them, even if their configuration file has
// changed. Like the services, a record does not survive a reboot. Only root can read it.
const recordPrefix = "/run/holdfast-started."

// writeRecord records that the services may be running from now on. They are started even if this fails.
func (w worker) writeRecord(ctx context.Context) {
	data, err := json.Marshal(w.cfg)
	if err == nil {
		err = w.host.WriteFile(ctx, hostio.File{Path: recordPrefix + w.cfg.Resource, Data: data})
	}
	if err != nil {
		w.log.Warn("failed to record the start of the services", "err", err)
	}
}

// removeRecord records that the satellite has no services to stop.
func (w worker) removeRecord(ctx context.Context) {
	if err := w.host.Remove(ctx, recordPrefix+w.cfg.Resource); err != nil && !errors.Is(err, fs.ErrNotExist) {
		w.log.Warn("failed to record the stop of the services", "err", err)
	}
}

// readRecords returns the services that an earlier run of the satellite started and did not stop.
func readRecords(ctx context.Context, h hostio.Host, log *slog.Logger) (out []reactor.Service, err error) {
	names, err := h.Glob(ctx, recordPrefix+"*")
	if err != nil {
		return nil, fmt.Errorf("list the records of started services: %w", err)
	}
	for _, name := range names {
		var s reactor.Service
		data, err := h.ReadFile(ctx, name)
		if err == nil {
			err = json.Unmarshal(data, &s)
		}
		if err != nil {
			log.Warn("cannot read a record of started services", "path", name, "err", err)
			continue
		}
		out = append(out, s)
	}
	return out, nil
}
