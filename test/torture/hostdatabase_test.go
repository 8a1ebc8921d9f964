package torture

import (
	"context"
	"errors"
	"time"
)

func (h *host) exportDatabase(ctx context.Context) error {
	return errorOf(shell(ctx, `rm -f $1/old.json; $1/bin/holdfast-controller db export -c $1 $1/old.json`, nil, h.dir))
}

func (h *host) importDatabase(ctx context.Context) error {
	restart, err := h.controller.kill()
	if err != nil {
		return err
	}
	// The import is refused until the controller's lease has expired.
	err = (&run{Testbed: Testbed{Timeout: 2 * time.Minute}}).await(ctx, "the import", func(ctx context.Context) error {
		return errorOf(shell(ctx, `$1/bin/holdfast-controller db import -c $1 --force $1/old.json`, nil, h.dir))
	})
	return errors.Join(err, restart(ctx))
}
