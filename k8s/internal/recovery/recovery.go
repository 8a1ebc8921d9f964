// Package recovery reports whether the storage controller's database may be missing objects that the nodes have.
package recovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
)

// CheckComplete returns nil if the absence of an object from the database proves that it does not exist. That is not so
// between the loss or the restore of the database and its recovery from the nodes.
func CheckComplete(ctx context.Context, c *client.Client) error {
	nodes, err := c.Nodes.List(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the nodes: %w", err)
	}
	for _, n := range nodes {
		if n.ConnectionStatus == "OTHER_CONTROLLER" {
			return fmt.Errorf("node %s has data that the database may not know; see 'kubectl linstor node list', "+
				"and recover the database or remove the node", n.Name)
		}
	}
	if !slices.ContainsFunc(nodes, HasConnected) {
		return errors.New("the database is new, and no node has connected yet; see 'kubectl linstor node list'")
	}
	status, err := c.Status(ctx)
	if err != nil && !client.IsNotFound(err) { // LINSTOR has neither this endpoint nor a safe mode
		return fmt.Errorf("cannot get the status of the cluster: %w", err)
	}
	if slices.ContainsFunc(status.Alerts, func(a v1.Alert) bool { return a.Kind == v1.AlertSafeMode }) {
		return errors.New("the controller is in safe mode; see 'kubectl linstor controller compare'")
	}
	return nil
}

// HasConnected reports whether a node has ever had a session with a controller of this database.
func HasConnected(n v1.Node) bool { return n.Props["NodeUname"] != "" }
