package main

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

const controllerLabel = "app.kubernetes.io/component=linstor-controller"

// kubectlFunc runs kubectl and returns its output.
type kubectlFunc func(args ...string) (string, error)

// execArgs returns the kubectl arguments that run a linstor command line in the controller's pod.
func execArgs(run kubectlFunc, line []string, tty bool) ([]string, error) {
	pods, err := run("get", "pods", "--all-namespaces", "--selector", controllerLabel, "--field-selector",
		"status.phase=Running",
		"--output", `jsonpath={range .items[*]}{.metadata.namespace} {.metadata.name}{"\n"}{end}`)
	if err != nil {
		return nil, fmt.Errorf("cannot find the controller: %w", err)
	}
	found := strings.Fields(pods)
	if len(found) < 2 {
		return nil, errors.New("no running pod has the label " + controllerLabel + "; run 'kubectl get pods -A -l " +
			controllerLabel + "' for details")
	}
	out := []string{"exec", "--stdin", "--namespace", found[0], found[1], "--container", "linstor-controller"}
	if tty {
		out = append(out, "--tty")
	}
	out = append(out, "--", "linstor")
	for _, arg := range line {
		names, err := expandArg(run, arg)
		if err != nil {
			return nil, err
		}
		out = append(out, names...)
	}
	return out, nil
}

// expandArg resolves an argument that starts with "pvc:" or "pod:" to resource names. It returns other
// arguments unchanged.
func expandArg(run kubectlFunc, arg string) ([]string, error) {
	kind, name, ok := strings.Cut(arg, ":")
	knownKind := kind == "pvc" || kind == "pod"
	if !ok || !knownKind || name == "" {
		return []string{arg}, nil
	}
	var namespaceArgs []string
	if ns, rest, ok := strings.Cut(name, "/"); ok {
		name, namespaceArgs = rest, []string{"--namespace", ns}
	}
	if strings.HasPrefix(name, "-") {
		return nil, fmt.Errorf("%q is not a valid name", name)
	}
	claims := []string{name}
	if kind == "pod" {
		out, err := run(append([]string{"get", "pod", name, "--output",
			"jsonpath={.spec.volumes[*].persistentVolumeClaim.claimName}"}, namespaceArgs...)...)
		if err != nil {
			return nil, fmt.Errorf("cannot get pod %s: %w", name, err)
		}
		if claims = strings.Fields(out); len(claims) == 0 {
			return nil, fmt.Errorf("pod %s uses no persistent volume claim", name)
		}
	}
	var all []string
	for _, c := range claims {
		pv, err := run(append([]string{"get", "pvc", c, "--output", "jsonpath={.spec.volumeName}"},
			namespaceArgs...)...)
		if err != nil {
			return nil, fmt.Errorf("cannot get claim %s: %w", c, err)
		}
		if pv == "" {
			return nil, fmt.Errorf("claim %s has no volume yet; run 'kubectl describe pvc %s' for details", c, c)
		}
		id, err := run("get", "pv", pv, "--output", "jsonpath={.spec.csi.volumeHandle}")
		if err != nil {
			return nil, fmt.Errorf("cannot get persistent volume %s: %w", pv, err)
		}
		fmt.Fprintf(os.Stderr, "%s -> %s\n", arg, id)
		all = append(all, id)
	}
	return all, nil
}
