// Package lab runs the scenarios of package scenario on the virtual machines of package vm. It is a Go test
// with the build tag "lab"; run it with `make lab`.
//
// Without the tag the package contains no tests, so `go test ./...` starts no VM. With the tag, a host that
// cannot run the lab fails the test instead of skipping it.
package lab
