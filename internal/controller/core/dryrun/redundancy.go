package dryrun

import (
	"fmt"
	"sort"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// replicaCounts counts the replicas of a resource definition.
type replicaCounts struct {
	// The diskful replicas have the data or will receive it; syncing counts those of them that still have to
	// receive it. The leaving replicas have the data and are deleted once their replacements have it.
	diskful, syncing, leaving, diskless int
	// unreplicated is true if each disk holds its own independent data.
	unreplicated bool
}

// Redundancy compares the number of replicas before and after a transaction.
func Redundancy(tx *model.Tx) []v1.RedundancyChange {
	var out []v1.RedundancyChange
	for _, d := range tx.Touched().Definitions {
		before, after := countReplicas(tx.Base(), d), countReplicas(tx.World, d)
		if before == after {
			continue
		}
		c := v1.RedundancyChange{Resource: d, Before: before.String(), After: after.String()}
		switch now, _ := tx.Definitions.Get(d); {
		case now != nil && now.Rollback != nil:
			c.Warning = "the replicas would be recreated from snapshot '" + now.Rollback.Snapshot +
				"'; all data written since then would be lost"
		case after.diskful < before.diskful && tx.Trash.Len() > tx.Base().Trash.Len():
			c.Warning = "the data would go to the trash, and be destroyed when it is purged"
		case after.diskful == 0 && before.diskful > 0:
			c.Warning = "the last replica of the data would be destroyed"
		case before.unreplicated && after.diskful < before.diskful:
			c.Warning = "the data on the deleted disk would be destroyed: the resource is not replicated"
		case after.unreplicated:
			c.Warning = "the disks are not replicated: the loss of one disk would lose its data"
		case after.diskful < before.diskful && after.diskful == 1:
			c.Warning = "only one replica would remain: the loss of one disk would lose the data"
		}
		out = append(out, c)
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Resource < out[j].Resource })
	return out
}

func countReplicas(w *model.World, d string) replicaCounts {
	n := replicaCounts{unreplicated: replica.UnreplicatedNodes(w, d) != nil}
	leaving := map[string]bool{}
	for r := range w.Resources.Under(d) {
		if from := r.Props[replica.KeyMigrateFrom]; from != "" && r.Deleting == nil {
			leaving[model.Key(from)] = true
		}
	}
	for r := range w.Resources.Under(d) {
		switch {
		case r.Deleting != nil: // does not count
		case leaving[model.Key(r.Node)]:
			n.leaving++
		case r.Toggle == model.ToggleAddRequested || r.Toggle == model.ToggleAdding:
			n.diskful, n.syncing = n.diskful+1, n.syncing+1
		case r.Diskless != model.Diskful || r.Toggle == model.ToggleRemoveRequested || r.Toggle == model.ToggleRemoving:
			n.diskless++
		default:
			n.diskful++
		}
	}
	return n
}

// String formats the counts for users, for example "3 diskful (1 still syncing), 1 diskless".
func (n replicaCounts) String() string {
	parts := []string{fmt.Sprintf("%d diskful", n.diskful)}
	if n.unreplicated {
		parts[0] += " (not replicated)"
	}
	if n.syncing > 0 {
		parts[0] += fmt.Sprintf(" (%d still syncing)", n.syncing)
	}
	if n.leaving > 0 {
		parts = append(parts, fmt.Sprintf("%d awaiting replacement", n.leaving))
	}
	if n.diskless > 0 {
		parts = append(parts, fmt.Sprintf("%d diskless", n.diskless))
	}
	return strings.Join(parts, ", ")
}
