package server

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/access"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// unlock enters the master passphrase from the configuration. A wrong passphrase is not fatal: everything
// except encrypted volumes works.
func (c *Controller) unlock(ctx context.Context) {
	if c.cfg.MasterPassphrase == "" {
		return
	}
	_, err := c.eng.Do(ctx, "configured passphrase", func(tx *model.Tx) error {
		return access.ApplyConfiguredPassphrase(tx, c.cfg.MasterPassphrase)
	})
	if err != nil {
		c.cfg.Log.Error("the configured master passphrase was not accepted; "+
			"encrypted volumes stay locked until 'encryption enter-passphrase'", "err", err)
		return
	}
	c.cfg.Log.Info("entered the configured master passphrase")
}
