// Package membership decides which replicas of a resource may connect to each other.
// IsolationReason evaluates one side of a pair and determines that node's DRBD configuration. The
// rules and 'explain resource' use the same predicates and reasons.
//
// # Terminology
//
//   - A diskful replica has a local disk, and a diskless replica does not. A tiebreaker is a
//     diskless replica that exists only for its quorum vote.
//   - A member is a replica that the other nodes have in their DRBD configuration.
//   - A joining replica is a diskful replica that is added to existing data or is reactivated. It
//     is already a member, but stays down until every connected node has it in its configuration.
//   - A replica is leaving when it is deleted or deactivated and its node may take it down.
//   - The deletion of a replica is deferred while no other replica is known to have its data, or
//     while another node would lose quorum without its vote.
//   - A replica is excluded while the other nodes do not replicate with it.
//   - Two replicas are isolated when the controller deliberately prevents them from connecting.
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
//     (drbd_state.c, __calc_quorum_with_disk). Merely announcing an empty disk can therefore cost a
//     node its quorum, and once connected, the empty disk can give quorum to stale data.
//   - A partition with exactly half of the votes keeps quorum if it has a majority of the diskless
//     peers. It never regains quorum that way, because the previous result is part of the
//     calculation (drbd_state.c, calc_quorum).
//   - A diskless node has quorum if any UpToDate peer reports that it has quorum
//     (drbd_state.c, __calc_quorum_no_disk).
//   - DRBD sends local writes only to the peers in the local configuration, and peers do not
//     forward them (drbd_req.c, drbd_process_write_request). A replica therefore misses all writes
//     on a node that does not know about it, and no bitmap records them.
//   - Each node's own configuration says whether a peer has a disk. A node with an outdated
//     configuration counts the vote of a disk that has been removed, and rejects a peer whose disk
//     it does not expect (drbd_receiver.c, receive_state).
package membership
