package agent

import (
	"context"
	"fmt"
	"io"

	storage "github.com/holdfast-storage/holdfast/client"
)

// Explain writes, for each volume of a node, whether this agent would fail it over, or why not. It changes
// nothing and does not use the Kubernetes API.
func (a *Agent) Explain(ctx context.Context, node string, out io.Writer) error {
	replicas, err := a.cfg.Storage.Resources.View(ctx, storage.Filter("nodes", node))
	if err != nil {
		return fmt.Errorf("cannot list the volumes of node %s: %w", node, err)
	}
	if len(replicas) == 0 {
		fmt.Fprintf(out, "No volume has a replica on node %s.\n", node)
		return nil
	}
	var names []string
	var attached []attachment
	for _, r := range replicas {
		names, attached = append(names, r.Name), append(attached, attachment{name: r.Name, resource: r.Name})
	}
	volumes, _, err := a.evaluateVolumes(ctx, node, names, attached)
	for _, v := range volumes {
		result := "does not fail over: " + v.Reason
		if v.Lost {
			result = "fails over: DRBD prevents node " + node + " from writing"
		}
		fmt.Fprintln(out, v.Attachment, result)
	}
	return err
}
