// Package encryption is the API of the cluster's master passphrase.
//
// Invariant: no answer, and no error, holds a passphrase.
package encryption

import (
	"errors"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/volumekey"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Routes lists the calls of the object.
func Routes() []routes.Route {
	const path, mask = "/encryption/passphrase", v1.MaskControllerConfig
	return []routes.Route{
		{Method: "GET", Path: path, Read: status},
		{Method: "POST", Path: path, Success: 201, Mask: mask | v1.MaskCreate, Body: routes.New[v1.PassPhraseCreate], Write: create},
		{Method: "PUT", Path: path, Mask: mask | v1.MaskModify, Body: routes.New[v1.PassPhraseCreate], Write: modify},
		{Method: "PATCH", Path: path, Mask: mask | v1.MaskModify, Body: routes.New[string], Write: enter},
	}
}

func status(w *model.World, _ *routes.Request) (any, error) {
	_, unlocked := w.MasterKey()
	switch {
	case w.Crypt() == nil:
		return v1.PassphraseStatus{Status: "unset"}, nil
	case unlocked:
		return v1.PassphraseStatus{Status: "unlocked"}, nil
	}
	return v1.PassphraseStatus{Status: "locked"}, nil
}

func create(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.PassPhraseCreate)
	if tx.Crypt() != nil {
		return nil, apierror.New(v1.FailExistsCryptPassphrase, "The master passphrase is set already.").
			Because("a cluster has one, and volumes may be encrypted with it").
			Fix("Change it with 'encryption modify-passphrase', or enter it with 'encryption enter-passphrase'.")
	}
	if err := volumekey.CheckPassphrase("new_passphrase", in.NewPassphrase); err != nil {
		return nil, err
	}
	if err := first(tx, in.NewPassphrase); err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{{RetCode: v1.Created, Message: "The master passphrase was set.",
		Details: "Keep it safe: without it encrypted volumes cannot be opened after the controller was started anew."}}, nil
}

func first(tx *model.Tx, passphrase string) error {
	k, rec, err := masterkey.New(passphrase, tx.Random)
	if err != nil {
		return apierror.New(v1.FailCryptInit, "The master key cannot be made.").Because("%v", err).Fix("Look at the controller's log.").Wrap(err)
	}
	tx.SetCrypt(rec)
	return takeOver(tx, k, passphrase)
}

// takeOver has the cluster use the unlocked master key.
func takeOver(tx *model.Tx, k masterkey.Key, passphrase string) error {
	rec, err := k.WrapForLinstor(passphrase, tx.Random)
	if err != nil {
		return notWrapped(err)
	}
	tx.Unlock(k, rec)
	return nil
}

func notWrapped(err error) error {
	return apierror.New(v1.FailCryptInit, "The master key cannot be encrypted anew.").Because("%v", err).Fix("Look at the controller's log.").Wrap(err)
}

func modify(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.PassPhraseCreate)
	if tx.Crypt() == nil {
		return nil, apierror.New(v1.FailExistsCryptPassphrase, "No master passphrase is set that could be changed.").
			Because("none was created").Fix("Set one with 'encryption create-passphrase'.")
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
		return nil, notWrapped(err)
	}
	tx.SetCrypt(rec)
	if err := takeOver(tx, k, in.NewPassphrase); err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{{RetCode: v1.Modified, Message: "The master passphrase was changed."}}, nil
}

func enter(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	if tx.Crypt() == nil {
		return nil, apierror.New(v1.FailMissingProps, "No master passphrase is set that could be entered.").
			Because("none was created").Fix("Set one with 'encryption create-passphrase'.")
	}
	if err := accept(tx, "what was entered", *r.Body.(*string)); err != nil {
		return nil, err
	}
	return []v1.ApiCallRc{{RetCode: v1.PassphraseAccepted, Message: "The master passphrase was accepted.",
		Details: "Encrypted volumes are being opened."}}, nil
}

// accept unlocks the master key, and wraps it anew where its record is one that is easier to
// guess.
func accept(tx *model.Tx, what, passphrase string) error {
	k, err := unlock(tx.World, what, passphrase)
	if err != nil {
		return err
	}
	if tx.Crypt().Outdated() {
		rec, err := k.Wrap(passphrase, tx.Random)
		if err != nil {
			return notWrapped(err)
		}
		tx.SetCrypt(rec)
	}
	return takeOver(tx, k, passphrase)
}

func unlock(w *model.World, what, passphrase string) (masterkey.Key, error) {
	k, err := masterkey.Unlock(*w.Crypt(), passphrase)
	switch {
	case err == nil:
		return k, nil
	case errors.Is(err, masterkey.ErrWrongPassphrase):
		return k, apierror.New(v1.FailMissingProps, "The master passphrase is wrong.").
			Because("%s does not fit the stored master key", what).
			Fix("Try again; upper and lower case count.").Wrap(err)
	}
	return k, apierror.New(v1.FailCryptInit, "The stored master key cannot be read.").
		Because("%v", err).Fix("Restore the controller's database from a backup.").Wrap(err)
}

// Start enters the passphrase of the controller's configuration, or sets it where
// there is none yet. A wrong one is a fault, and leaves everything locked.
func Start(tx *model.Tx, passphrase string) error {
	if tx.Crypt() == nil {
		if err := volumekey.CheckPassphrase("encrypt.passphrase", passphrase); err != nil {
			return err
		}
		return first(tx, passphrase)
	}
	return accept(tx, "encrypt.passphrase in the configuration", passphrase)
}
