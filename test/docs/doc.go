// Package docs executes the commands in README.md and in the hand-written pages below docs/.
//
// Commands are in fenced "console" blocks. A line that starts with "$ " is a command, which a backslash continues.
// Other lines illustrate the output and are not compared. An HTML comment before each block says how it is tested:
//
//	<!-- test: demo -->           run on a demo cluster; every command must succeed
//	<!-- test: demo fails -->     the same, but the last command must fail
//	<!-- test: lab -->            a lab scenario runs it on real hosts
//	<!-- test: kubernetes -->     run in the Kubernetes testbed; see k8s/testbed/pages
//	<!-- test: manual REASON -->  cannot be run by a test
//
// Two more comments prepare the following commands:
//
//	<!-- test: wait COMMAND -->   repeat a shell command until it succeeds
//	<!-- test: file NAME -->      write the next fenced block to a file
//
// TestSyntax checks the comments, and passes every holdfast command to the real argument parser. TestPages runs
// each page in one shell, on a demo cluster of its own. It needs binaries, which "make docs-test" builds.
package docs
