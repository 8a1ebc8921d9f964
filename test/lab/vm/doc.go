// Package vm runs a lab of up to four virtual machines on one host. The VMs have real kernels with LVM,
// device mapper, LUKS and NVMe, and their power and network can be cut. The package builds the VM image from
// Debian packages, saves the state of booted VMs so that a run starts in seconds, and runs commands in them
// through a small agent.
//
// Everything that the lab starts lives in one network namespace and one run directory, both derived from the
// cache directory, and is removed by Close. If a run is killed, the next run finds and removes its leftovers
// by those names. No packet from a VM leaves the namespace.
//
// The package never touches a process, file or interface that it did not create. It needs root and the tools that
// test/tools.sh lists, which the make targets check.
package vm
