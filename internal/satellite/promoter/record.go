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

// recordPrefix begins the names of the files that say with which configuration services were started
// on this node. The next run of the satellite needs it to stop them, whatever has become of their
// configuration file. A record ends with the boot, as services do, and is for root alone.
const recordPrefix = "/run/holdfast-started."

// record notes that the services may run from now on. They start also where that fails.
func (w worker) record(ctx context.Context) {
	data, err := json.Marshal(w.cfg)
	if err == nil {
		err = w.host.WriteFile(ctx, hostio.File{Path: recordPrefix + w.cfg.Resource, Data: data})
	}
	if err != nil {
		w.log.Warn("the start of the services was not recorded", "err", err)
	}
}

// forget notes that the satellite has nothing to stop.
func (w worker) forget(ctx context.Context) {
	if err := w.host.Remove(ctx, recordPrefix+w.cfg.Resource); err != nil && !errors.Is(err, fs.ErrNotExist) {
		w.log.Warn("the stop of the services was not recorded", "err", err)
	}
}

// recorded lists the services that an earlier run of the satellite has started and not stopped.
func recorded(ctx context.Context, h hostio.Host, log *slog.Logger) (out []reactor.Service, err error) {
	names, err := h.Glob(ctx, recordPrefix+"*")
	if err != nil {
		return nil, fmt.Errorf("look for started services: %w", err)
	}
	for _, name := range names {
		var s reactor.Service
		data, err := h.ReadFile(ctx, name)
		if err == nil {
			err = json.Unmarshal(data, &s)
		}
		if err != nil {
			log.Warn("a record of started services cannot be read", "path", name, "err", err)
			continue
		}
		out = append(out, s)
	}
	return out, nil
}
