package ctl

import "context"

// Active is the node that has the services of the named files; empty where none is seen.
func Active(ctx context.Context, m Machine, names []string) string {
	c := &call{Machine: m, ctx: ctx}
	var err error
	if c.files, err = find(ctx, m.Host, names); err != nil {
		return ""
	}
	resources, err := c.wanted(false)
	if err != nil || len(resources) == 0 {
		return ""
	}
	return c.primary(resources[0])
}
