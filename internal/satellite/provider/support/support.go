// Package support determines which kinds of storage pool a node supports by querying the versions of the
// required tools.
//
// Invariant: it changes nothing on the node. A kind whose tools cannot be confirmed is unsupported, and the
// reason says what to install or load.
package support

import (
	"context"
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Kind describes whether a node supports one kind of pool.
type Kind struct {
	Supported bool
	// Versions maps tool names to their versions, if known.
	Versions map[string]string
	// Reasons explain why the kind is not supported.
	Reasons []string
}

// Check runs the version command of each tool of the given providers once. An error means that the node could
// not be queried.
func Check(ctx context.Context, h hostio.Host, providers ...provider.Provider) (map[v1.ProviderKind]Kind, error) {
	outputs := map[string]versionOutput{}
	out := map[v1.ProviderKind]Kind{}
	for _, p := range providers {
		for _, k := range p.Kinds() {
			found, err := check(ctx, h, k.Tools, outputs)
			if err != nil {
				return nil, err
			}
			out[k.Kind] = found
		}
	}
	return out, nil
}

// check evaluates the tools of one kind. It caches their output in outputs for other kinds.
func check(ctx context.Context, h hostio.Host, tools []provider.Tool, outputs map[string]versionOutput) (Kind, error) {
	found := Kind{Supported: true, Versions: map[string]string{}}
	for _, t := range tools {
		key := strings.Join(t.Argv, " ")
		if _, cached := outputs[key]; !cached {
			a, err := runVersionCommand(ctx, h, t)
			if err != nil {
				return Kind{}, err
			}
			outputs[key] = a
		}
		version, reason := evaluate(t, outputs[key])
		if reason != "" {
			found.Supported = false
			found.Reasons = append(found.Reasons, reason)
			continue
		}
		found.Versions[t.Name] = version
	}
	return found, nil
}

type versionOutput struct {
	missing bool
	text    string
	exit    int
}

func runVersionCommand(ctx context.Context, h hostio.Host, t provider.Tool) (versionOutput, error) {
	r, err := h.Run(ctx, hostio.Command(t.Argv...))
	if hostio.IsNotInstalled(err) {
		return versionOutput{missing: true}, nil
	}
	if err != nil {
		return versionOutput{}, fmt.Errorf("cannot determine the version of %s: %w", t.Name, err)
	}
	return versionOutput{text: string(r.Stdout) + "\n" + string(r.Stderr), exit: r.ExitCode}, nil
}

// evaluate returns the version of a tool, or the reason why the tool cannot be used.
func evaluate(t provider.Tool, a versionOutput) (version, reason string) {
	if a.missing {
		return "", fmt.Sprintf("%s is not installed (package %s)", t.Argv[0], t.Package)
	}
	if m := t.Version.FindStringSubmatch(a.text); m != nil {
		return m[1], ""
	}
	if t.Module != "" {
		return "", fmt.Sprintf("the kernel has no %s: load the module %s", t.Name, t.Module)
	}
	first, _, _ := strings.Cut(strings.TrimSpace(a.text), "\n")
	return "", fmt.Sprintf("%s exited with %d without printing a version: %s", strings.Join(t.Argv, " "), a.exit, first)
}
