package v1

// EventMayPromoteChange reports that a replica can now, or can no longer, be promoted to Primary.
type EventMayPromoteChange struct {
	ResourceName string `json:"resource_name,omitempty"`
	NodeName     string `json:"node_name,omitempty"`
	MayPromote   bool   `json:"may_promote"`
}

// EventNode reports that a node was added or removed.
type EventNode struct {
	Node *Node `json:"node,omitempty"`
}

// EventNodeModified holds the state of a node before and after a change.
type EventNodeModified struct {
	OldNode *Node `json:"old_node,omitempty"`
	NewNode *Node `json:"new_node,omitempty"`
}
