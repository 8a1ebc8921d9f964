package backup

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// reencrypter re-encrypts the volume passphrases of a backup with the master key of this cluster.
type reencrypter struct{ source, local masterkey.Key }

// sourceKeys caches the master keys of other clusters during a request, because unlocking one is slow by design.
type sourceKeys map[masterkey.Record]unlockResult

type unlockResult struct {
	key masterkey.Key
	err error
}

func (s sourceKeys) unlock(r masterkey.Record, passphrase string) (masterkey.Key, error) {
	result, ok := s[r]
	if !ok {
		result.key, result.err = masterkey.Unlock(r, passphrase)
		s[r] = result
	}
	return result.key, result.err
}

// newReencrypter unlocks the master key of the cluster that created a backup. It returns nil if the volumes
// are not encrypted. Without a passphrase, the backup is assumed to be from this cluster.
func (s sourceKeys) newReencrypter(tx *model.Tx, m *backupmanifest.Manifest, passphrase string) (*reencrypter, error) {
	if m.FindLayer(v1.LayerTypeLuks) == nil {
		return nil, nil
	}
	local, err := volumekey.MasterKey(tx.World)
	if err != nil {
		return nil, err
	}
	k := &reencrypter{source: local, local: local}
	if passphrase == "" || m.LUKS == nil {
		return k, nil
	}
	k.source, err = s.unlock(masterkey.Record{
		Hash:       m.LUKS.Hash,
		Key:        m.LUKS.Key,
		Salt:       m.LUKS.Salt,
		Derivation: m.LUKS.Derivation,
	}, passphrase)
	if err != nil {
		return nil, apierror.New(v1.FailInvalidCryptPassphrase, "Cannot unlock the volumes of the backup.").
			Because("field 'passphrase': %v", err).
			Fix("Specify the master passphrase of the cluster that created the backup.").Wrap(err)
	}
	return k, nil
}

// reencrypt encrypts the passphrase of a volume with the master key of this cluster.
func (k *reencrypter) reencrypt(tx *model.Tx, sealed string) (string, error) {
	if k == nil || sealed == "" {
		return "", nil
	}
	plain, err := k.source.Decrypt(sealed)
	if err != nil {
		return "", apierror.New(v1.FailInvalidCryptPassphrase,
			"The volumes of the backup are encrypted, and their passphrases cannot be decrypted.").
			Because("they were created by a cluster with a different master key").
			Fix("Specify that cluster's master passphrase with --passphrase.").Wrap(err)
	}
	return k.local.Encrypt(plain, tx.Random)
}
