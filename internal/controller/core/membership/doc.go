// Package membership decides which replicas of a resource may connect to each other.
//
// IsolationReason answers that question for one replica and one of its peers. The controller uses
// the answer to build the DRBD configuration of the replica's node. Package rules and the command
// 'explain resource' call the same functions, so they always agree with that configuration.
//
// # Terminology
//
// Each replica is in one of three stages (model.Stage):
//
//   - A member is a replica that the other nodes replicate with.
//   - An excluded replica is one that no other node replicates with. Either it has not joined yet,
//     or it has been deleted or deactivated and DRBD on its node has been taken down.
//   - A replica whose deletion is deferred keeps running like a member, because no other replica is
//     known to have its data, or because another node would lose quorum without its vote.
//
// The following terms describe a replica in more detail:
//
//   - A joining replica is a diskful replica that was added to existing data or was reactivated. It
//     remains excluded until every connected node has added it to its DRBD configuration.
//   - A leaving replica has been deleted, and its node is instructed to take it down.
//   - A new empty disk is hidden from a node while that node's DRBD configuration must still list
//     the replica as diskless, so that the node does not count the vote of the disk.
//
// Exclusion applies to a replica as a whole, whereas isolation applies to a pair. Two replicas are
// isolated if the controller prevents them from connecting to each other. Each of them may still
// replicate with the remaining peers.
//
// # Life cycle of a replica
//
//	added to existing data,                     deleted or deactivated,
//	or reactivated                              and taken down by its node
//	     |                                               |
//	     v        configured on every                    |
//	+----------+  connected node       +--------+        v     +----------+
//	| excluded | --------------------> | member | -------+---> | excluded | --> removed
//	+----------+                       +--------+        ^     +----------+
//	                                     |    ^          |
//	            deleted, but its data or |    | deletion |
//	            its vote is needed       v    | canceled |
//	                              +-------------------+  | no longer needed
//	                              | deletion deferred | -+
//	                              +-------------------+
//
// # DRBD behavior that this package depends on
//
// The following facts come from the source of the DRBD 9 kernel module. File and function names
// refer to version 9.3.
//
//   - Every peer that has a bitmap slot in the metadata has a vote, even if it has never connected
//     (drbd_state.c, __calc_quorum_with_disk). A node can therefore lose quorum merely because an
//     empty disk is added to its configuration. Once the empty disk is connected, its vote can give
//     quorum to a node with stale data.
//   - A partition with exactly half of the votes keeps quorum if it has a majority of the diskless
//     peers. This applies only if the partition had quorum before, so diskless peers can never
//     restore quorum once it is lost (drbd_state.c, calc_quorum).
//   - A diskless node has quorum if any UpToDate peer reports that it has quorum
//     (drbd_state.c, __calc_quorum_no_disk).
//   - DRBD sends local writes only to the peers in the local configuration, and peers do not
//     forward them (drbd_req.c, drbd_process_write_request). A replica therefore misses all writes
//     on a node that does not know about it, and no bitmap records them.
//   - Each node's own configuration says whether a peer has a disk. A node with an outdated
//     configuration counts the vote of a disk that has been removed, and rejects a peer whose disk
//     it does not expect (drbd_receiver.c, receive_state).
package membership
