// Package client is the public Go client of the REST API.
//
//	token := os.Getenv("HOLDFAST_TOKEN") // from "holdfast token create NAME"
//	c, err := client.New(client.Config{Controllers: []string{"linstor://ctrl1,ctrl2"}, Token: token})
//	nodes, err := c.Nodes.List(ctx, client.Filter("nodes", "alpha"))
//	reply, err := c.ResourceDefinitions.Delete(ctx, "db", client.DryRun())
//
// Each kind of object has a service with one method per endpoint. Methods that
// read return the decoded objects. Mutating methods return a Reply with the
// controller's messages or, with DryRun, the Plan of the change. An error
// response becomes an *APIError. If no controller can be reached, the error is
// a *ConnectError that lists the failure for each controller.
//
// With several controllers, the client keeps using the first controller that
// responds. A request that may already have reached a controller is repeated on
// another controller only if it is read-only.
//
// Invariants: the package imports only the standard library and api/v1, and it
// never includes a password or token in an error or a log.
package client
