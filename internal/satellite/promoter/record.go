package promoter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
)

// recordPrefix is the path prefix of the record files. A record holds the configuration with which the
// services of a resource were started on this node. After a restart, the satellite uses the record to stop
// those services, even if their configuration file has changed since. Records are kept in /run, so a reboot
// removes them just as it ends the services. Only root can read them.
const recordPrefix = "/run/holdfast-started."

// writeRecord saves the configuration before the services are started. A failure is only logged and does not
// prevent the start.
func (w worker) writeRecord(ctx context.Context) {
	data, err := json.Marshal(w.cfg)
	if err == nil {
		err = w.host.WriteFile(ctx, hostio.File{Path: recordPrefix + w.cfg.Resource, Data: data})
	}
	if err != nil {
		w.log.Warn("failed to record the start of the services", "err", err)
	}
}

// removeRecord records that the satellite has no services to stop, and reports whether it succeeded.
func (w worker) removeRecord(ctx context.Context) bool {
	if err := w.host.Remove(ctx, recordPrefix+w.cfg.Resource); err != nil && !errors.Is(err, fs.ErrNotExist) {
		w.log.Warn("failed to record the stop of the services", "err", err)
		return false
	}
	return true
}

// readRecords returns the services that the satellite has started and not stopped. After an error, the result
// has the records that could be read.
func readRecords(ctx context.Context, h hostio.Host) (out []reactor.Service, errs error) {
	names, err := h.Glob(ctx, recordPrefix+"*")
	if err != nil {
		return nil, fmt.Errorf("cannot list the records of started services: %w", err)
	}
	for _, name := range names {
		var s reactor.Service
		data, err := h.ReadFile(ctx, name)
		if err == nil {
			err = json.Unmarshal(data, &s)
		}
		if err == nil {
			out = append(out, s)
		} else if !errors.Is(err, fs.ErrNotExist) {
			errs = errors.Join(errs, fmt.Errorf("cannot read the record of started services %s: %w", name, err))
		}
	}
	return out, errs
}

// StartedFiles returns the paths of the files whose services are starting, running or stopping on this node. A
// gateway target that is not listed after its file was removed cannot start anymore; see worker.start.
func StartedFiles(ctx context.Context, h hostio.Host) (paths []string, err error) {
	started, err := readRecords(ctx, h)
	for _, s := range started {
		paths = append(paths, s.Path)
	}
	return paths, err
}
