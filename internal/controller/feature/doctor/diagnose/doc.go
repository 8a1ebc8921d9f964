// Package diagnose diagnoses a replicated resource: which nodes are unreachable, whose data has diverged, and
// which disks DRBD does not use and why. It proposes the repairs that cannot lose data, and leaves every
// decision that discards data to the user.
//
// Invariants:
//   - Nothing is assumed about the data on an unreachable node.
//   - A safe action never discards a write, regardless of what the nodes do in the meantime, because DRBD
//     compares the generation identifiers again.
package diagnose
