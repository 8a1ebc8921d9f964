// Package simhost simulates a Linux host. A Machine is an in-memory hostio.Host that models the tools that
// providers and layers use, and supports targeted fault injection. Providers, layers and entire clusters are
// tested on it, deterministically and much faster than on real devices.
//
// The state of a Machine outlives its processes. A crash (of the satellite) terminates every existing
// Process. A power loss also discards the state that is volatile on a real host: loop devices, mounts,
// anything that a tool family registered with OnPowerLoss, and the latest unsynced file changes.
//
// The exported methods of Machine acquire its lock and are meant for tests. Tools and Faults run with the
// lock held and must use only unexported methods. The machines of a Network share one lock, so a tool may
// access all of them, and a fault must not call any of them.
//
// Each tool family has its own file (tool_<family>.go), keeps its state in its own struct, and registers its
// tools with Machine.Register. It manages block devices through addDevice, removeDevice and findDevice. It
// calls changed on every state change, so that each command is recorded as either modifying or read-only.
//
// The simulation never guesses: a tool that is called with an option that it does not model exits with a
// usage error, so that a wrong command line cannot go unnoticed.
package simhost
