package agent

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"path"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/diskhealth"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// rateDisks compares disks with their history. That is stored, so that a restart does not make a failing disk healthy.
func (up *upkeep) rateDisks(ctx context.Context, disks []v1.DiskHealth) error {
	if up.agent.cfg.StateDir == "" {
		up.diskHistory.Rate(disks)
		return nil
	}
	file, stored := path.Join(up.agent.cfg.StateDir, "disk-defects.json"), diskhealth.History{}
	data, err := up.agent.cfg.Host.ReadFile(ctx, file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		up.diskHistory.Rate(disks)
		return err
	}
	var damage error
	if err == nil {
		damage = json.Unmarshal(data, &stored)
	}
	maps.Copy(up.diskHistory, stored)
	up.diskHistory.Rate(disks)
	if maps.Equal(up.diskHistory, stored) {
		return damage
	}
	data, _ = json.Marshal(up.diskHistory) // a map of numbers cannot fail
	return errors.Join(damage, up.agent.cfg.Host.WriteFile(ctx, hostio.File{Path: file, Data: data}))
}
