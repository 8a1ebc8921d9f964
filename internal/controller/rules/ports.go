package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// retirePorts reserves the ports that replicas have given up until all peers have applied that change. The kernel
// rejects a peer's address that another resource still has (error 103).
func retirePorts(tx *model.Tx, d *model.Definition) {
	retired := slices.Clone(d.DRBD.RetiredPorts)
	current := tx.PortsOf(d.Name)
	for _, p := range tx.Base().PortsOf(d.Name) {
		if !slices.Contains(current, p) && !slices.Contains(retired, p) {
			retired = append(retired, p)
		}
	}
	if len(retired) > 0 && isAppliedEverywhere(tx, d) {
		retired = nil
	}
	if slices.Equal(retired, d.DRBD.RetiredPorts) {
		return
	}
	next := *d
	next.DRBD.RetiredPorts = retired
	tx.PutDefinition(&next)
}

func isAppliedEverywhere(tx *model.Tx, d *model.Definition) bool {
	return !slices.ContainsFunc(replicas(tx, d.Name), func(r *model.Resource) bool {
		st, ok := replica.CurrentStatus(tx.World, r)
		return !ok || st.Progress != model.ProgressReady
	})
}
