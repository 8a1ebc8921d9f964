package model

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
)

// Crypt is the wrapped master key; nil until a master passphrase is set.
func (w *World) Crypt() *masterkey.Record {
	if c := w.Controller(); c != nil {
		return c.Crypt
	}
	return nil
}

// unlocked is what entering the master passphrase gives.
type unlocked struct {
	key         masterkey.Key
	forUpstream masterkey.Record
}

// MasterKey is the unlocked master key; false while it is locked or not set.
func (w *World) MasterKey() (masterkey.Key, bool) {
	if w.master == nil {
		return masterkey.Key{}, false
	}
	return w.master.key, true
}

// CryptForUpstream is the wrapped master key as upstream reads it; false while the key is
// locked or not set.
func (w *World) CryptForUpstream() (masterkey.Record, bool) {
	if w.master == nil {
		return masterkey.Record{}, false
	}
	return w.master.forUpstream, true
}

// SetCrypt stores the wrapped master key.
func (tx *Tx) SetCrypt(r masterkey.Record) {
	tx.SetController(&Controller{Props: tx.Props(), Crypt: &r})
}

// Unlock takes the unlocked master key over, and its record for upstream; neither is stored.
// Every node has to be told what it can open now, and what nodes have reported on encrypted
// volumes may be about just that.
func (tx *Tx) Unlock(k masterkey.Key, forUpstream masterkey.Record) {
	tx.master = &unlocked{key: k, forUpstream: forUpstream}
	for r := range tx.Resources.All {
		if HasLayer(r.Stack, v1.LayerTypeLuks) {
			tx.touchDefinition(r.Definition)
		}
	}
	tx.touched.All = true
	tx.touched.Status = true
}
