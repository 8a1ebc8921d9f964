package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// reconcileKeys assigns keys to all encrypted volumes that have none, and removes former keys that no node
// needs anymore.
func reconcileKeys(tx *model.Tx) {
	if _, unlocked := tx.MasterKey(); !unlocked {
		return
	}
	if _, wasUnlocked := tx.Base().MasterKey(); !wasUnlocked {
		for _, r := range slices.Collect(tx.Resources.All) {
			assignMissingKeys(tx, r)
		}
	}
	for _, name := range tx.AffectedDefinitions() {
		for _, r := range replicas(tx, name) {
			assignMissingKeys(tx, r)
		}
		for _, r := range replicas(tx, name) {
			forgetFormerKeys(tx, r)
		}
	}
}

// encryptTargetPasswords encrypts the CHAP passwords that a change sets, and those that were stored while there
// was no master key. The files on the nodes do not change, so no target restarts.
func encryptTargetPasswords(tx *model.Tx) {
	key, unlocked := tx.MasterKey()
	_, wasUnlocked := tx.Base().MasterKey()
	if !unlocked || (wasUnlocked && !tx.Touched().Files) {
		return
	}
	encrypt := func(t *model.Target) (*model.Target, bool) {
		if t == nil || t.Password == "" {
			return nil, false
		}
		// Only an invalid key causes an error. The target then keeps working with its password.
		encrypted, err := key.Encrypt(t.Password, tx.Random)
		next := *t
		next.Password, next.EncryptedPassword = "", encrypted
		return &next, err == nil
	}
	for _, t := range slices.Collect(tx.Targets.All) {
		if next, ok := encrypt(t); ok {
			tx.PutTarget(next)
		}
	}
	for _, e := range slices.Collect(tx.Trash.All) {
		if t, ok := encrypt(e.Target); ok {
			next := *e
			next.Target = t
			tx.PutTrash(&next)
		}
	}
}

// assignMissingKeys assigns the missing keys of a replica. It ignores errors, because the request that adds a
// replica reports them.
func assignMissingKeys(tx *model.Tx, r *model.Resource) {
	d, ok := tx.Definitions.Get(r.Definition)
	hasNoKey := func(v model.Volume) bool { return v.Key == "" }
	if !ok || !volumekey.IsEncrypted(r) || !slices.ContainsFunc(r.Volumes, hasNoKey) {
		return
	}
	next := *r
	if err := volumekey.AssignKeys(tx, d, &next); err == nil {
		tx.PutResource(&next)
	}
}

// forgetFormerKeys completes a passphrase change once the node has reported ready for an instruction that
// contained both keys.
func forgetFormerKeys(tx *model.Tx, r *model.Resource) {
	hasFormerKey := func(v model.Volume) bool { return v.FormerKey != "" }
	if !slices.ContainsFunc(r.Volumes, hasFormerKey) {
		return
	}
	if st, ok := replica.CurrentStatus(tx.World, r); !ok || st.Progress != model.ProgressReady {
		return
	}
	next := *r
	next.Volumes = slices.Clone(r.Volumes)
	for i := range next.Volumes {
		next.Volumes[i].FormerKey = ""
	}
	tx.PutResource(&next)
}

// compareBlankVolumes decides whether new encrypted replicas need an initial sync.
func compareBlankVolumes(tx *model.Tx, d *model.Definition) {
	drbdalloc.CompareBlankVolumes(tx, d, func(r *model.Resource, volume int) string {
		if st, ok := replica.CurrentStatus(tx.World, r); ok {
			if vs, ok := st.Volume(volume); ok {
				return vs.LayerIDs[link.BlankDigestID]
			}
		}
		return ""
	})
}
