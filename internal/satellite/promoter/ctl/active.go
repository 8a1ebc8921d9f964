package ctl

import "context"

// ActiveNode returns the node that runs the services of the named files, or "" if none is known.
func ActiveNode(ctx context.Context, env Env, names []string) string {
	c := &invocation{Env: env, ctx: ctx}
	var err error
	if c.files, err = findFiles(ctx, env.Host, names); err != nil {
		return ""
	}
	resources, err := c.configuredResources(false)
	if err != nil || len(resources) == 0 {
		return ""
	}
	return c.primaryNode(resources[0])
}
