// Package drbd implements the DRBD 9 layer of a satellite. It renders resource files, parses the output of
// the DRBD tools, and plans the steps from the observed to the desired state. Layer connects this logic to
// the satellite and inspects the node through hostio.Host. The planner has no side effects, and the caller
// executes the steps. DRBD logic that the controller also needs is in internal/shared/drbd.
//
// Invariants:
//   - The same input always produces the same output, byte for byte.
//   - Metadata is created only under a grant, and only on a device that has neither metadata nor another
//     signature. Existing metadata is replaced only if the grant identifies it. An unknown state is an error;
//     the planner never guesses.
//   - A resource file lists a disk only after the metadata of that disk is complete. The file therefore
//     proves that the metadata was once created on this node.
//   - The layer never removes a device that is in use. It changes a role only briefly, to force a replica
//     UpToDate (see forceUpToDate).
//   - The shared secret appears only in the resource file, never in a step description, a warning or an
//     error. Redact removes it from the output of the DRBD tools.
package drbd
