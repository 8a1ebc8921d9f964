// Package support finds out which kinds of storage pool a node can have, by asking
// the tools for their versions.
//
// Invariant: it only looks. A kind without proof of its tools is unsupported, with
// the reason in words that say what to install or load.
package support

import (
	"context"
	"fmt"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Kind says whether a node can have pools of a kind.
type Kind struct {
	Supported bool
	// Versions by tool, as far as known.
	Versions map[string]string
	// Reasons say why it is not supported.
	Reasons []string
}

// Check asks every tool of some providers once. An error means that the node could not be asked.
func Check(ctx context.Context, h hostio.Host, providers ...provider.Provider) (map[v1.ProviderKind]Kind, error) {
	answers := map[string]answer{}
	out := map[v1.ProviderKind]Kind{}
	for _, p := range providers {
		for _, k := range p.Kinds() {
			found, err := check(ctx, h, k.Tools, answers)
			if err != nil {
				return nil, err
			}
			out[k.Kind] = found
		}
	}
	return out, nil
}

// check judges the tools of one kind; what they have answered is kept for others.
func check(ctx context.Context, h hostio.Host, tools []provider.Tool, answers map[string]answer) (Kind, error) {
	found := Kind{Supported: true, Versions: map[string]string{}}
	for _, t := range tools {
		key := strings.Join(t.Argv, " ")
		if _, asked := answers[key]; !asked {
			a, err := ask(ctx, h, t)
			if err != nil {
				return Kind{}, err
			}
			answers[key] = a
		}
		version, reason := judge(t, answers[key])
		if reason != "" {
			found.Supported = false
			found.Reasons = append(found.Reasons, reason)
			continue
		}
		found.Versions[t.Name] = version
	}
	return found, nil
}

type answer struct {
	missing bool
	said    string
	exit    int
}

func ask(ctx context.Context, h hostio.Host, t provider.Tool) (answer, error) {
	r, err := h.Run(ctx, hostio.Command(t.Argv...))
	if hostio.NotInstalled(err) {
		return answer{missing: true}, nil
	}
	if err != nil {
		return answer{}, fmt.Errorf("ask for the version of %s: %w", t.Name, err)
	}
	return answer{said: string(r.Stdout) + "\n" + string(r.Stderr), exit: r.ExitCode}, nil
}

// judge gives the version, or the reason why the tool cannot be used.
func judge(t provider.Tool, a answer) (version, reason string) {
	if a.missing {
		return "", fmt.Sprintf("%s is not installed (package %s)", t.Argv[0], t.Package)
	}
	if m := t.Version.FindStringSubmatch(a.said); m != nil {
		return m[1], ""
	}
	if t.Module != "" {
		return "", fmt.Sprintf("the kernel has no %s: load the module %s", t.Name, t.Module)
	}
	first, _, _ := strings.Cut(strings.TrimSpace(a.said), "\n")
	return "", fmt.Sprintf("%s exited with %d and told no version: %s", strings.Join(t.Argv, " "), a.exit, first)
}
