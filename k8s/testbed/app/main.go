// Command app simulates a database in the testbed. It appends a line to a file on its volume, prints all
// lines, and runs until it is stopped.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: app FILE")
		os.Exit(2)
	}
	if err := appendLine(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGTERM)
	<-c
}

// appendLine appends a line to the file, syncs it, and then prints the file.
func appendLine(path string) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_APPEND|os.O_RDWR, 0o644)
	if err != nil {
		return err
	}
	host, _ := os.Hostname()
	_, err = fmt.Fprintf(f, "%s %s\n", time.Now().Format(time.RFC3339), host)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	all, err := os.ReadFile(path)
	fmt.Printf("%s", all)
	return err
}
