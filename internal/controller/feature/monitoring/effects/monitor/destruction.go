package monitor

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	destructionPrefix = "Automatically deleting "
	maxRefused        = 100
)

// recordDestructions records what is destroyed without a request, and what the destruction gate has prevented.
func (d *detector) recordDestructions(all []model.Destruction) {
	for _, x := range all {
		e := v1.ClusterEvent{Node: x.Node, Resource: x.Resource, Warning: x.Refusal != ""}
		switch {
		case x.Refusal != "" && !slices.Contains(d.refused, x):
			d.refused = append(d.refused[max(len(d.refused)-maxRefused, 0):], x)
			d.add(e, "The automatic deletion of %s was refused: %s.", x.Object, x.Refusal)
		case x.Refusal == "" && x.Reason != "":
			d.add(e, destructionPrefix+"%s: %s.", x.Object, x.Reason)
		}
	}
}

// limitDestructions drops the oldest destructions that take more than half of the history. Otherwise, the retention
// of frequent snapshots would displace all other events.
func limitDestructions(events []v1.ClusterEvent) []v1.ClusterEvent {
	if len(events) <= maxEvents {
		return events
	}
	kept, destructions := make([]v1.ClusterEvent, 0, len(events)), 0
	for _, e := range slices.Backward(events) {
		if strings.HasPrefix(e.Message, destructionPrefix) {
			destructions++
			if destructions > maxEvents/2 {
				continue
			}
		}
		kept = append(kept, e)
	}
	slices.Reverse(kept)
	return kept
}
