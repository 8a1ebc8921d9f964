package v1

import "time"

// JournalEntry is one revision of the cluster's state: who changed what and when.
type JournalEntry struct {
	Revision int64     `json:"revision"`
	Time     time.Time `json:"time"`
	// Actors lists the users or components that made the changes in this revision.
	Actors []string `json:"actors"`
	// Changes has one entry per object, consisting of the action ("create", "modify" or "delete"), the kind
	// and the key.
	Changes []string `json:"changes"`
}
