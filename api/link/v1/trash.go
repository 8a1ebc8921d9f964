package link

import "strings"

// TrashName returns the resource name under which a node keeps the storage of a deleted replica. If the node gets an
// instruction for a replica with that UUID again, it renames the storage back.
func TrashName(replicaUUID string) string { return trashPrefix + replicaUUID }

const trashPrefix = "trash-"

// IsTrashName reports whether a resource name, which may have the suffix of a part, has the form of a TrashName.
func IsTrashName(name string) bool {
	const uuidLength = 36
	name, _, _ = strings.Cut(name, ".")
	return strings.HasPrefix(name, trashPrefix) && len(name) == len(trashPrefix)+uuidLength
}
