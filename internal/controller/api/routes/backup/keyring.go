package backup

import (
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/volumekey"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// keyring turns the passphrases of a backup's volumes into those of this cluster.
type keyring struct{ theirs, ours masterkey.Key }

// newKeyring unlocks the master key of the cluster that made the backup, where its volumes are
// encrypted. Without a passphrase it is taken for this cluster's.
func newKeyring(tx *model.Tx, m *backupmanifest.Manifest, passphrase string) (*keyring, error) {
	if m.Find(v1.LayerTypeLuks) == nil {
		return nil, nil
	}
	ours, err := volumekey.Master(tx.World)
	if err != nil {
		return nil, err
	}
	k := &keyring{theirs: ours, ours: ours}
	if passphrase == "" || m.LUKS == nil {
		return k, nil
	}
	k.theirs, err = masterkey.Unlock(masterkey.Record{Hash: m.LUKS.Hash, Key: m.LUKS.Key, Salt: m.LUKS.Salt, Derivation: m.LUKS.Derivation}, passphrase)
	if err != nil {
		return nil, apierror.New(v1.FailInvalidCryptPassphrase, "The volumes of the backup cannot be opened.").Because("field 'passphrase': %v", err).
			Fix("Give the master passphrase that the cluster had which made the backup.").Wrap(err)
	}
	return k, nil
}

// own encrypts the passphrase of a volume by this cluster's master key.
func (k *keyring) own(tx *model.Tx, sealed string) (string, error) {
	if k == nil || sealed == "" {
		return "", nil
	}
	plain, err := k.theirs.Decrypt(sealed)
	if err != nil {
		return "", apierror.New(v1.FailInvalidCryptPassphrase, "The volumes of the backup are encrypted, and their passphrases cannot be read.").
			Because("they were made by a cluster with another master key").Fix("Give that cluster's master passphrase with --passphrase.").Wrap(err)
	}
	return k.ours.Encrypt(plain, tx.Random)
}
