// Package lifecycle has the workflows that change a replica in several phases: it joins its peers, gets its first data
// and its file system, grows, gains or loses its disk, or takes over the volumes in a shared pool.
//
// DRBD has no transaction across nodes, so each workflow orders the steps such that every state in between is safe, and
// starts a phase only when all nodes have reported the previous one. The function that returns it explains the order.
package lifecycle
