package model

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
)

// Crypt returns the wrapped master key, or nil if no master passphrase is set.
func (w *World) Crypt() *masterkey.Record {
	if c := w.Controller(); c != nil {
		return c.Crypt
	}
	return nil
}

// unlockedKey is the key material that is available after the master passphrase has been entered.
type unlockedKey struct {
	key        masterkey.Key
	forLinstor masterkey.Record
}

// MasterKey returns the unlocked master key. The result is false if the key is locked or not set.
func (w *World) MasterKey() (masterkey.Key, bool) {
	if w.master == nil {
		return masterkey.Key{}, false
	}
	return w.master.key, true
}

// CryptForLinstor returns the master key wrapped in LINSTOR's format. The result is false if the key is
// locked or not set.
func (w *World) CryptForLinstor() (masterkey.Record, bool) {
	if w.master == nil {
		return masterkey.Record{}, false
	}
	return w.master.forLinstor, true
}

// SetCrypt stores the wrapped master key.
func (tx *Tx) SetCrypt(r masterkey.Record) {
	tx.SetController(&Controller{Props: tx.Props(), Crypt: &r})
}

// Unlock sets the unlocked master key and its record in LINSTOR's format; neither is stored. It touches all
// nodes, which must be sent the keys of the volumes that they can now open. It also touches all encrypted
// resources, because their existing reports may have been waiting only for the key.
func (tx *Tx) Unlock(k masterkey.Key, forLinstor masterkey.Record) {
	tx.master = &unlockedKey{key: k, forLinstor: forLinstor}
	for r := range tx.Resources.All {
		if HasLayer(r.Stack, v1.LayerTypeLuks) {
			tx.touchDefinition(r.Definition)
		}
	}
	tx.touched.All = true
	tx.touched.Status = true
}
