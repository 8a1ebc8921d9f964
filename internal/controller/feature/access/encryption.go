package access

import (
	"errors"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func passphraseRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/encryption/passphrase", passphraseStatus, route.Spec{
			Name: "Encryption.Status", Access: authz.Readers,
			Summary: "Get whether the master passphrase is unset, locked or unlocked.",
		}),
		route.Write("POST /v1/encryption/passphrase", createPassphrase, route.Spec{
			Access: authz.Administrators, Status: 201, Mask: mask | v1.MaskCreate,
			Summary: "Set the master passphrase for the first time.",
		}),
		route.Write("PUT /v1/encryption/passphrase", modifyPassphrase, route.Spec{
			Name: "Encryption.Modify", Access: authz.Administrators, Mask: mask | v1.MaskModify,
			Summary: "Change the master passphrase.",
		}),
		route.Write("PATCH /v1/encryption/passphrase", enterPassphrase, route.Spec{
			Name: "Encryption.Enter", Access: authz.Administrators, Mask: mask | v1.MaskModify,
			Summary: "Enter the master passphrase.",
		}),
	}
}

func passphraseStatus(w *model.World, _ *route.Request) (v1.PassphraseStatus, error) {
	_, unlocked := w.MasterKey()
	switch {
	case w.WrappedKey() == nil:
		return v1.PassphraseStatus{Status: "unset"}, nil
	case unlocked:
		return v1.PassphraseStatus{Status: "unlocked"}, nil
	}
	return v1.PassphraseStatus{Status: "locked"}, nil
}

func createPassphrase(tx *model.Tx, _ *route.Request, in *v1.PassPhraseCreate) ([]v1.ApiCallRc, error) {
	if tx.WrappedKey() != nil {
		return nil, apierror.New(v1.FailExistsCryptPassphrase, "The master passphrase is already set.").
			Because("a cluster has only one master passphrase, and volumes may be encrypted with it").
			Fix("Change it with 'encryption modify-passphrase', or enter it with 'encryption enter-passphrase'.")
	}
	if err := volumekey.CheckPassphrase("new_passphrase", in.NewPassphrase); err != nil {
		return nil, err
	}
	if err := createMasterKey(tx, in.NewPassphrase); err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{{RetCode: v1.Created, Message: "The master passphrase was set.",
		Details: "Keep it safe: without it, encrypted volumes cannot be opened after the controller restarts."}}, nil
}

func createMasterKey(tx *model.Tx, passphrase string) error {
	k, rec, err := masterkey.New(passphrase, tx.Random)
	if err != nil {
		return apierror.New(v1.FailCryptInit, "Cannot generate the master key.").Because("%v", err).
			Fix("Check the controller's log.").Wrap(err)
	}
	tx.SetWrappedKey(rec)
	return activateKey(tx, k, passphrase)
}

// activateKey makes the cluster use the unlocked master key.
func activateKey(tx *model.Tx, k masterkey.Key, passphrase string) error {
	rec, err := k.WrapForLinstor(passphrase, tx.Random)
	if err != nil {
		return keyWrapError(err)
	}
	tx.Unlock(k, rec)
	return nil
}

func keyWrapError(err error) error {
	return apierror.New(v1.FailCryptInit, "Cannot re-encrypt the master key.").Because("%v", err).
		Fix("Check the controller's log.").Wrap(err)
}

func modifyPassphrase(tx *model.Tx, _ *route.Request, in *v1.PassPhraseCreate) ([]v1.ApiCallRc, error) {
	if tx.WrappedKey() == nil {
		return nil, apierror.New(v1.FailExistsCryptPassphrase, "Cannot change the master passphrase.").
			Because("no master passphrase has been set").Fix("Set one with 'encryption create-passphrase'.")
	}
	if err := volumekey.CheckPassphrase("new_passphrase", in.NewPassphrase); err != nil {
		return nil, err
	}
	k, err := unlock(tx.World, "the old passphrase", in.OldPassphrase)
	if err != nil {
		return nil, err
	}
	rec, err := k.Wrap(in.NewPassphrase, tx.Random)
	if err != nil {
		return nil, keyWrapError(err)
	}
	tx.SetWrappedKey(rec)
	if err := activateKey(tx, k, in.NewPassphrase); err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{{RetCode: v1.Modified, Message: "The master passphrase was changed.",
		Details: "If the controllers unlock automatically, update their source before the next restart."}}, nil
}

func enterPassphrase(tx *model.Tx, _ *route.Request, in *string) ([]v1.ApiCallRc, error) {
	if tx.WrappedKey() == nil {
		return nil, apierror.New(v1.FailMissingProps, "Cannot enter the master passphrase.").
			Because("no master passphrase has been set").Fix("Set one with 'encryption create-passphrase'.")
	}
	if err := acceptPassphrase(tx, "the entered passphrase", *in); err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{{RetCode: v1.PassphraseAccepted, Message: "The master passphrase was accepted.",
		Details: "Encrypted volumes are being opened."}}, nil
}

// acceptPassphrase unlocks the master key. If the stored record uses an outdated, weaker key derivation, it
// wraps the key again.
func acceptPassphrase(tx *model.Tx, source, passphrase string) error {
	k, err := unlock(tx.World, source, passphrase)
	if err != nil {
		return err
	}
	if tx.WrappedKey().NeedsRewrap() {
		rec, err := k.Wrap(passphrase, tx.Random)
		if err != nil {
			return keyWrapError(err)
		}
		tx.SetWrappedKey(rec)
	}
	return activateKey(tx, k, passphrase)
}

func unlock(w *model.World, source, passphrase string) (masterkey.Key, error) {
	k, err := masterkey.Unlock(*w.WrappedKey(), passphrase)
	switch {
	case err == nil:
		return k, nil
	case errors.Is(err, masterkey.ErrWrongPassphrase):
		return k, apierror.New(v1.FailMissingProps, "The master passphrase is wrong.").
			Because("%s does not match the stored master key", source).
			Fix("Try again; the passphrase is case-sensitive.").Wrap(err)
	}
	return k, apierror.New(v1.FailCryptInit, "Cannot read the stored master key.").
		Because("%v", err).Fix("Restore the controller's database from a backup.").Wrap(err)
}

// ApplyConfiguredPassphrase enters the passphrase from the controller's configuration, or sets it if no
// master passphrase exists yet. A wrong passphrase returns an error and leaves the master key locked.
func ApplyConfiguredPassphrase(tx *model.Tx, passphrase string) error {
	if tx.WrappedKey() == nil {
		if err := volumekey.CheckPassphrase("encrypt.passphrase", passphrase); err != nil {
			return err
		}
		return createMasterKey(tx, passphrase)
	}
	return acceptPassphrase(tx, configuredSource, passphrase)
}

const configuredSource = "the configured passphrase"

// CheckConfiguredPassphrase returns an error unless the passphrase would unlock the stored master key, which must
// exist.
func CheckConfiguredPassphrase(w *model.World, passphrase string) error {
	_, err := unlock(w, configuredSource, passphrase)
	return err
}
