package scenario

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
)

// outputOf returns the output of a command whose exit code reflects the health of the cluster, ignoring that
// code.
func (c cluster) outputOf(ctx context.Context, args ...string) string {
	out, err := c.client(ctx, append([]string{"--no-color"}, args...)...)
	if err != nil && out == "" {
		return err.Error()
	}
	return out
}

// awaitOutput waits until the output of a command contains text, regardless of line wrapping.
func (c cluster) awaitOutput(ctx context.Context, t *testing.T, text string, args ...string) {
	t.Helper()
	c.await(ctx, t, "the output '"+text+"'", func() (bool, string) {
		out := c.outputOf(ctx, args...)
		return strings.Contains(strings.Join(strings.Fields(out), " "), text), out
	})
}

type advice struct{ Text, Node, Command string }

// advice lists the instructions that the doctor gives for a resource.
func (c cluster) advice(ctx context.Context, t *testing.T, resource string) []advice {
	t.Helper()
	var diagnosis struct{ Findings []struct{ Advice []advice } }
	noError(t, json.Unmarshal([]byte(c.runCLI(ctx, t, "-m", "doctor", resource)), &diagnosis))
	var out []advice
	for _, f := range diagnosis.Findings {
		out = append(out, f.Advice...)
	}
	return out
}
