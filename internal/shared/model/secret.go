package model

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
)

// WrappedKey returns the wrapped master key, or nil if no master passphrase is set.
func (w *World) WrappedKey() *masterkey.Record {
	if c := w.Controller(); c != nil {
		return c.WrappedKey
	}
	return nil
}

// unlockedKey is the key material that is available after the master passphrase has been entered.
type unlockedKey struct {
	key        masterkey.Key
	forLinstor masterkey.Record
	// transient is unrelated to key, and exists only in memory. It is nil in the offline commands.
	transient *masterkey.Key
}

// TransientSecret returns n secret bytes for a label, or nil while the master key is locked. They cannot be derived
// from anything that is stored, and change whenever the master passphrase is entered.
func (w *World) TransientSecret(label string, n int) []byte {
	if w.master == nil || w.master.transient == nil {
		return nil
	}
	secret, _ := w.master.transient.Derive(label, n) // fails only for a length of several KiB
	return secret
}

// MasterKey returns the unlocked master key. The result is false if the key is locked or not set.
func (w *World) MasterKey() (masterkey.Key, bool) {
	if w.master == nil {
		return masterkey.Key{}, false
	}
	return w.master.key, true
}

// WrappedKeyForLinstor returns the master key wrapped in LINSTOR's format. The result is false if the key is
// locked or not set.
func (w *World) WrappedKeyForLinstor() (masterkey.Record, bool) {
	if w.master == nil {
		return masterkey.Record{}, false
	}
	return w.master.forLinstor, true
}

// SetWrappedKey stores the wrapped master key.
func (tx *Tx) SetWrappedKey(r masterkey.Record) {
	tx.SetController(&Controller{Props: tx.Props(), WrappedKey: &r})
}

// RecoverWrappedKey replaces the master key with that of a former cluster, which is locked.
func (tx *Tx) RecoverWrappedKey(r masterkey.Record, cluster string) {
	tx.master = nil
	tx.SetController(&Controller{Props: tx.Props(), WrappedKey: &r, KeyRecoveredFrom: cluster})
}

// Unlock sets the unlocked master key and its record in LINSTOR's format; neither is stored. It marks all
// nodes as touched, because they must be sent the keys of the volumes that they can now open. It also marks
// all encrypted resources as touched, so that the rules evaluate the reports that arrived while the key was
// locked.
func (tx *Tx) Unlock(k masterkey.Key, forLinstor masterkey.Record) {
	tx.master = &unlockedKey{key: k, forLinstor: forLinstor}
	if tx.Random != nil {
		tx.master.transient = new(masterkey.Generate(tx.Random))
	}
	for r := range tx.Resources.All {
		if HasLayer(r.Stack, v1.LayerTypeLuks) {
			tx.touchDefinition(r.Definition)
		}
	}
	tx.touched.All = true
	tx.touched.Status = true
}
