// Command standin is the entry point of the images that replace those of the upstream suite. It has the one subcommand
// of Kubernetes' agnhost that the storage specs use. Without arguments, it waits like the pause image.
package main

import (
	"os"
	"os/signal"
	"syscall"

	"k8s.io/kubernetes/test/images/agnhost/mounttest"
)

func main() {
	if len(os.Args) > 1 && os.Args[1] == mounttest.CmdMounttest.Name() {
		mounttest.CmdMounttest.SetArgs(os.Args[2:])
		if err := mounttest.CmdMounttest.Execute(); err != nil {
			os.Exit(1)
		}
		return
	}
	stop := make(chan os.Signal, 1)
	signal.Notify(stop, syscall.SIGTERM)
	<-stop
}
