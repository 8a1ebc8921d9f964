// Package script tests the real binaries as a user would run them. The scripts in testdata start the
// controller, talk to it with the CLI over TCP, and kill and restart the daemons. Only the hosts that the
// satellites manage are simulated.
//
// A script leaves no process behind and never sleeps; it waits for the expected output, with a timeout.
package script
