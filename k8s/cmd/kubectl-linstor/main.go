// Command kubectl-linstor is a kubectl plugin that runs the linstor command line in the controller's pod:
//
//	kubectl linstor node list
//	kubectl linstor resource list -r pvc:shop/data-db-0
//
// The argument pvc:[NAMESPACE/]NAME expands to the volume of a claim, and pod:[NAMESPACE/]NAME to the volumes
// of a pod. One command runs in the plugin itself, and restores a deleted claim from the trash:
//
//	kubectl linstor restore-claim shop/data-db-0
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"
)

// exitConnection is the exit code of the linstor client if it cannot reach the controller.
const exitConnection = 20

func main() {
	if len(os.Args) > 1 && os.Args[1] == "restore-claim" {
		if err := restoreClaim(kubectlWithInput, os.Args[2:], os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, "kubectl linstor:", err)
			os.Exit(1)
		}
		return
	}
	args, err := execArgs(kubectl, os.Args[1:], isTerminal())
	if err != nil {
		fmt.Fprintln(os.Stderr, "kubectl linstor:", err)
		os.Exit(exitConnection)
	}
	c := exec.Command("kubectl", args...)
	c.Stdin, c.Stdout, c.Stderr = os.Stdin, os.Stdout, os.Stderr
	err = c.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "kubectl linstor:", err)
		os.Exit(exitConnection)
	}
}

// kubectl runs kubectl against its current context and returns the output.
func kubectl(args ...string) (string, error) { return kubectlWithInput("", args...) }

func kubectlWithInput(input string, args ...string) (string, error) {
	c := exec.Command("kubectl", args...)
	c.Stdin = strings.NewReader(input)
	out, err := c.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return "", errors.New(strings.TrimSpace(string(out) + string(exit.Stderr)))
	}
	return string(out), err
}

// isTerminal reports whether both standard input and standard output are terminals.
func isTerminal() bool {
	for _, f := range []*os.File{os.Stdin, os.Stdout} {
		if _, err := unix.IoctlGetTermios(int(f.Fd()), unix.TCGETS); err != nil {
			return false
		}
	}
	return true
}
