package agent

import (
	"context"
	"fmt"
	"io"

	storage "github.com/holdfast-storage/holdfast/client"
)

// Explain writes, for each volume of a node, whether this agent would take it from there, or why not.
// It changes nothing, and needs no Kubernetes.
func (a *Agent) Explain(ctx context.Context, node string, out io.Writer) error {
	replicas, err := a.cfg.Storage.Resources.View(ctx, storage.Filter("nodes", node))
	if err != nil {
		return fmt.Errorf("list the volumes of node %s: %w", node, err)
	}
	var names []string
	var attached []attachment
	for _, r := range replicas {
		names, attached = append(names, r.Name), append(attached, attachment{name: r.Name, resource: r.Name})
	}
	volumes, _, err := a.judge(ctx, node, names, attached)
	for _, v := range volumes {
		verdict := "stays: " + v.Why
		if v.Lost {
			verdict = "fails over: DRBD keeps node " + node + " from writing"
		}
		fmt.Fprintln(out, v.Attachment, verdict)
	}
	return err
}
