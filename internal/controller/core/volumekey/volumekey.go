// Package volumekey assigns passphrases to encrypted volumes and wraps them with the cluster's master key.
//
// Invariant: a passphrase is never stored unencrypted and never appears in an API response.
package volumekey

import (
	"encoding/base64"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// PropPassphrase is the volume definition property that holds the user's passphrase in encrypted form.
const PropPassphrase = "Encryption/Passphrase"

const (
	// randomBytes is the entropy of a generated passphrase. The nodes do not stretch it.
	randomBytes = 32
	// maxPassphraseBytes is the maximum line length that cryptsetup reads.
	maxPassphraseBytes = 512
)

// MasterKey returns the unlocked master key, or an error with code FAIL_NOT_FOUND_CRYPT_KEY.
func MasterKey(w *model.World) (masterkey.Key, error) {
	if k, ok := w.MasterKey(); ok {
		return k, nil
	}
	f := apierror.New(v1.FailNotFoundCryptKey, "Encrypted volumes need the cluster's master passphrase.")
	if w.WrappedKey() == nil {
		return masterkey.Key{}, f.Because("no master passphrase has been set").
			Fix("Set one with 'encryption create-passphrase'.")
	}
	return masterkey.Key{}, f.Because("the master passphrase has not been entered since the controller was started").
		Fix("Enter it with 'encryption enter-passphrase'.")
}

// CheckPassphrase validates a passphrase. field is the name of the request field that contains it.
func CheckPassphrase(field, passphrase string) error {
	invalid := apierror.New(v1.FailInvalidCryptPassphrase, "The passphrase cannot be used.")
	switch {
	case passphrase == "":
		return invalid.Because("field '%s' is missing or empty", field).
			Fix("Specify a passphrase of at least one character.")
	case len(passphrase) > maxPassphraseBytes:
		return invalid.Because("field '%s' has %d bytes", field, len(passphrase)).
			Fix("Use at most %d bytes.", maxPassphraseBytes)
	case strings.ContainsAny(passphrase, "\n\r\x00"):
		return invalid.Because("field '%s' contains a line break or a zero byte", field).Fix("Use one line of text.")
	case !utf8.ValidString(passphrase):
		// It could never be entered or changed through the API, whose JSON carries only UTF-8.
		return invalid.Because("field '%s' is not UTF-8 text", field).Fix("Encode a binary key, as with base64.")
	case strings.HasPrefix(passphrase, link.RandomPassphrasePrefix):
		return invalid.Because("field '%s' starts with '%s', which is reserved for generated passphrases", field,
			link.RandomPassphrasePrefix).Fix("Choose another passphrase.")
	}
	return nil
}

// EncryptPassphrase validates a user's passphrase and encrypts it.
func EncryptPassphrase(tx *model.Tx, field, passphrase string) (string, error) {
	if err := CheckPassphrase(field, passphrase); err != nil {
		return "", err
	}
	k, err := MasterKey(tx.World)
	if err != nil {
		return "", err
	}
	return k.Encrypt(passphrase, tx.Random)
}

// ExtractPassphrase splits props into the passphrase property and the remaining properties.
func ExtractPassphrase(props map[string]string) (passphrase string, rest map[string]string) {
	rest = maps.Clone(props)
	delete(rest, PropPassphrase)
	return props[PropPassphrase], rest
}

// CheckProps prevents a passphrase from being stored as a plain-text property.
func CheckProps(override map[string]string) error {
	if _, given := override[PropPassphrase]; !given {
		return nil
	}
	return apierror.New(v1.FailInvalidProp, "Property '%s' cannot be set on an existing object.", PropPassphrase).
		Because("changing it requires re-keying the volumes on all nodes, " +
			"and the passphrase must not be stored as plain text").
		Fix("Use 'volume-definition modify-passphrase'.")
}

// IsEncrypted reports whether the volumes of a replica are encrypted on its node, or will be once its new
// disk has been added.
func IsEncrypted(r *model.Resource) bool {
	return model.HasLayer(r.Stack, v1.LayerTypeLuks) && hasDisk(r)
}

func hasDisk(r *model.Resource) bool {
	return r.Diskless == model.Diskful || r.Toggle == model.ToggleAddRequested || r.Toggle == model.ToggleAdding
}

// AssignKeys generates keys for the volumes of r that need a key and have none. r must be the caller's
// private copy and is not stored. The error has code FAIL_NOT_FOUND_CRYPT_KEY if the master key is
// unavailable, or FAIL_INVLD_LAYER_STACK if a volume that should be encrypted has no LUKS layer.
func AssignKeys(tx *model.Tx, d *model.Definition, r *model.Resource) error {
	if hasDisk(r) && !model.HasLayer(r.Stack, v1.LayerTypeLuks) {
		return checkUnencrypted(d, r)
	}
	if !IsEncrypted(r) {
		return nil
	}
	hasNoKey := func(v model.Volume) bool { return v.Key == "" }
	if len(r.Volumes) > 0 && !slices.ContainsFunc(r.Volumes, hasNoKey) {
		return nil
	}
	k, err := MasterKey(tx.World)
	if err != nil {
		return err
	}
	r.Volumes = slices.Clone(r.Volumes)
	for i, v := range r.Volumes {
		if !hasNoKey(v) {
			continue
		}
		if r.Volumes[i].Key, err = newKey(tx, k, d, v.Number); err != nil {
			return err
		}
	}
	return nil
}

// newKey encrypts the user's passphrase for the volume, or a random passphrase if the user has not set one.
func newKey(tx *model.Tx, k masterkey.Key, d *model.Definition, number int) (string, error) {
	passphrase := ""
	if vd, ok := d.Volume(number); ok && vd.Props[PropPassphrase] != "" {
		var err error
		if passphrase, err = k.Decrypt(vd.Props[PropPassphrase]); err != nil {
			return "", apierror.New(v1.FailCryptInit,
				"The passphrase of volume definition %d of '%s' cannot be decrypted.", number, d.Name).
				Because("%v", err).Fix("Set it again with 'volume-definition modify-passphrase %s %d'.",
				d.Name, number).Wrap(err)
		}
	}
	if passphrase == "" {
		passphrase = link.RandomPassphrasePrefix + base64.StdEncoding.EncodeToString(tx.Random(randomBytes))
	}
	return k.Encrypt(passphrase, tx.Random)
}

// checkUnencrypted prevents a volume that the user wants encrypted from being created without encryption.
func checkUnencrypted(d *model.Definition, r *model.Resource) error {
	for _, v := range r.Volumes {
		vd, ok := d.Volume(v.Number)
		if !ok || (!vd.Encrypted && vd.Props[PropPassphrase] == "") {
			continue
		}
		return apierror.New(v1.FailInvalidLayerStack, "Volume %d of resource '%s' would not be encrypted.",
			v.Number, d.Name).
			Because("its volume definition has the flag ENCRYPTED or a passphrase, but the layer list has no LUKS").
			Fix("Use a layer list with luks, such as --layer-list drbd,luks,storage, "+
				"or create the volume definition without encryption.").
			Ref("RscDfn", d.Name)
	}
	return nil
}
