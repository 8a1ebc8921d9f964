// Package simhost simulates a Linux host. A Machine is an in-memory hostio.Host that models the tools that
// providers and layers use, and supports targeted fault injection. Providers, layers and entire clusters are
// tested on it, deterministically and much faster than on real devices. Devices hold key-value entries
// instead of bytes; see Content.
//
// Related tools, such as those of LVM, form a tool family. Each family has its own file (tool_<family>.go),
// keeps its state in its own struct, and registers its tools with Machine.Register. It manages block devices
// through addDevice, removeDevice and findDevice. It calls noteChange on every state change, so that each
// command is recorded as either modifying or read-only.
//
// The state of a Machine outlives its processes. A crash (of the satellite) terminates every existing
// Process. A power loss also discards the state that is volatile on a real host: loop devices, mounts,
// anything that a tool family registered with OnPowerLoss, and the latest unsynced file changes.
//
// The exported methods of Machine acquire its lock and are meant for tests. A Tool or a Faults implementation
// runs with the lock held and must not call these methods. The machines of a Network share one lock, so a
// tool may access the state of all of them, and the restriction applies to the methods of all of them.
//
// The simulation never guesses: a tool that is called with an option that it does not model exits with a
// usage error, so that a wrong command line cannot go unnoticed.
package simhost
