// Package placer decides where replicas are placed. Given the nodes, the storage pools, the deployed replicas
// and a query, it picks the pools with the highest total score that satisfy every constraint, and records for
// every pool why it was or was not chosen. The same constraints determine the maximum volume size and which
// surplus replica to remove.
//
// In this package, a key is the name of a node property, such as Aux/site, and a value is one of its values,
// such as a particular site. x_replicas_on_different limits the number of replicas per value. A value that
// has reached its limit is filled. If the limit is greater than 1, at most one value may be left partly
// filled.
//
// Invariants: the result depends only on the arguments, and not on their order. A returned placement never
// violates a constraint. The package never claims that no placement exists unless it has proved that (see
// search.go and fallback.go).
//
// The package must not do I/O, read the clock, use random numbers, start goroutines or modify its arguments.
package placer
