package model

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// ControllerStatus is the operating state of the running controller. It is volatile: it is derived from the
// controller's configuration and from the history of its database.
type ControllerStatus struct {
	// Unauthenticated is set if the configuration gives full access to every client that can reach the API.
	Unauthenticated bool
	// HTTPSError is why the leader does not serve HTTPS although it should; empty otherwise.
	HTTPSError string
	// UnlockError is why the last attempt to enter the configured master passphrase failed; empty otherwise.
	UnlockError string
	// DatabaseBackupError is why the last automatic database backup failed; empty otherwise.
	DatabaseBackupError string
	// SafeModeReason is why the controller is in safe mode; empty in normal operation. In safe mode, nodes
	// receive no instructions until an operator confirms.
	SafeModeReason string
	// HA is the leader's view of controller high availability.
	HA HAStatus
	// Stalls holds the resources whose I/O has stopped according to the kernel's counters, by name. It is read-only.
	Stalls map[string]Stall
	// Overdue lists the background work that was due and has not happened. It is read-only.
	Overdue []OverdueWork
}

// OverdueWork is a timer or a scheduled job that is late.
type OverdueWork struct {
	// Name is a noun phrase, and Cause a clause. Resource is empty for work that concerns the cluster.
	Name, Resource, Cause string
	SinceUnixMS           int64
}

// SetOverdue replaces ControllerStatus.Overdue.
func (tx *Tx) SetOverdue(work []OverdueWork) { tx.status.Overdue, tx.touched.Status = work, true }

// Stall describes requests of an application that do not complete.
type Stall struct {
	// Node is the node of the application. DiskNode is a node whose disk hangs, or empty if none is known.
	Node, DiskNode string
}

// SetStalls replaces ControllerStatus.Stalls.
func (tx *Tx) SetStalls(stalls map[string]Stall) { tx.status.Stalls, tx.touched.Status = stalls, true }

// HAStatus describes a cluster with several controllers.
type HAStatus struct {
	// Members lists the controllers, sorted by name. It is empty if there is only one.
	Members []v1.ControllerMember
	// EmbeddedDB is set if the controllers host the database themselves.
	EmbeddedDB bool
	// PublishAddressError is why the leader cannot publish its address; empty if it can.
	PublishAddressError string
}

// ControllerRegistry is the name of the key-value store that lists the controllers sharing a database server.
const ControllerRegistry = "holdfast-controllers"

// Equal reports whether c and o are the same.
func (c HAStatus) Equal(o HAStatus) bool {
	return slices.Equal(c.Members, o.Members) && c.EmbeddedDB == o.EmbeddedDB &&
		c.PublishAddressError == o.PublishAddressError
}

// SetHAStatus records the leader's view of controller high availability.
func (tx *Tx) SetHAStatus(c HAStatus) {
	if !tx.status.HA.Equal(c) {
		tx.status.HA, tx.touched.Status = c, true
	}
}

// KeyTokenAuthentication is the controller property that enables token authentication even if the
// configuration does not require authentication.
const KeyTokenAuthentication = "Auth/TokenAuthenticationEnabled"

// ControllerStatus returns the operating state of the running controller.
func (w *World) ControllerStatus() ControllerStatus {
	status := w.status
	status.Unauthenticated = status.Unauthenticated && !strings.EqualFold(w.Props()[KeyTokenAuthentication], "true")
	return status
}

// LoadSafeMode sets the reason for safe mode. It must only be called before the World is published.
func (w *World) LoadSafeMode(reason string) { w.status.SafeModeReason = reason }

// EnterSafeMode stops instructions to nodes and stores the reason in the record with the given kind and key.
func (tx *Tx) EnterSafeMode(kind, key, reason string) {
	tx.status.SafeModeReason = reason
	tx.record(kind, key, reason)
}

// LeaveSafeMode resumes instructions to nodes and deletes the safe mode record. It resets the time since
// which each node counts as offline, because it was safe mode, not the node, that kept the node from coming
// online. A node that has not connected yet becomes pending again, as after a start of the controller.
func (tx *Tx) LeaveSafeMode(kind, key string) {
	tx.status.SafeModeReason = ""
	tx.record(kind, key, nil)
	if a := tx.ClusterCA(); a != nil {
		// The time also exceeds the lineages of which a restored database has no record.
		tx.RaiseLineage(max(a.Lineage+1, tx.Now.Unix()))
	}
	tx.touched.All = true
	for _, st := range slices.Collect(tx.NodeStatus.All) {
		if st.State == ConnOffline && st.Host == nil {
			tx.NodeStatus.m.delete(Key(st.Node))
			continue
		}
		next := *st
		next.Since = tx.Now
		tx.SetNodeStatus(&next)
	}
}

// SetUnauthenticated records whether the configuration gives full access to every client.
func (tx *Tx) SetUnauthenticated(unauthenticated bool) {
	if tx.status.Unauthenticated != unauthenticated {
		tx.status.Unauthenticated, tx.touched.Status = unauthenticated, true
	}
}

// SetDatabaseBackupError records why the last automatic database backup failed.
func (tx *Tx) SetDatabaseBackupError(reason string) {
	if tx.status.DatabaseBackupError != reason {
		tx.status.DatabaseBackupError, tx.touched.Status = reason, true
	}
}

// SetUnlockError records why the configured master passphrase could not be entered.
func (tx *Tx) SetUnlockError(reason string) {
	if tx.status.UnlockError != reason {
		tx.status.UnlockError, tx.touched.Status = reason, true
	}
}

// SetHTTPSError records why the leader does not serve HTTPS.
func (tx *Tx) SetHTTPSError(reason string) {
	if tx.status.HTTPSError != reason {
		tx.status.HTTPSError, tx.touched.Status = reason, true
	}
}
