// Package membership decides which replicas of a resource may connect to each other. Refuses
// evaluates one side of a pair and determines that node's DRBD configuration; the rules and
// 'explain resource' use the same predicates and reasons.
//
// # Words
//
//   - A copy is a replica with a disk. A replica without one is diskless; a tiebreaker is
//     diskless and there for its vote.
//   - A member is a replica that the kernels of the other nodes have in their configuration.
//   - A joining replica is a copy that is new to existing data, or is activated again. It is a
//     member already, but stays down itself until every kernel that is connected knows of it.
//   - A replica leaves when it is deleted or deactivated and its node may let go of it.
//   - A replica stays for now when its deletion waits: no other copy is known to have its data,
//     or another node would lose its quorum without its vote.
//   - A replica is out when the others do without it.
//
// # The way of a replica
//
//	new copy of existing data,                          deleted or deactivated,
//	or activated again                                  and its node has let go
//	        |                                                    ^
//	        v         every connected node knows of it           |
//	      +-----+                                 +--------+     |       +-----+
//	      | out | ------------------------------> | member | ----+-----> | out | --> gone
//	      +-----+                                 +--------+     |       +-----+
//	                                                |    ^       |
//	                      deleted, but its data or  |    | deletion taken back
//	                      its vote is needed        v    |       |
//	                                              +---------+    | no longer needed
//	                                              | staying | ---+
//	                                              +---------+
//
// # What it rests on
//
// The facts of DRBD 9 are from its module's source; file and function of version 9.3 are named.
//
//   - Every peer that has a place in the metadata for its bitmap has a vote, whether it was ever
//     connected or not (drbd_state.c, __calc_quorum_with_disk). So an empty disk that is only
//     announced can take a node's quorum away, and once connected it can give quorum to old data.
//   - With half of the votes, a majority of the diskless peers keeps a quorum, but never wins it
//     back: the result before counts too (drbd_state.c, calc_quorum).
//   - A node without a disk has quorum with any up-to-date peer that says it has quorum
//     (drbd_state.c, __calc_quorum_no_disk).
//   - A kernel sends what is written on its own node to the peers in its own configuration, and a
//     peer passes nothing on (drbd_req.c, drbd_process_write_request). So a copy lacks what is
//     written on a node that does not know of it, and no bitmap tells.
//   - Whether a peer has a disk is configured on the node that asks. A node with an old
//     configuration counts the vote of a disk that is gone, and refuses a peer whose disk it does
//     not expect (drbd_receiver.c, receive_state).
package membership
