package remote

import (
	"cmp"
	"errors"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/backupmanifest"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backupkey"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

func putS3(tx *model.Tx, r *route.Request, in *v1.S3Remote) ([]v1.ApiCallRc, error) {
	next, created, err := prepareRemote(tx, r, in.RemoteName, model.RemoteS3)
	if err != nil {
		return nil, err
	}
	old := *next
	if err := cmp.Or(setS3Fields(next, in, created), checkAdministrator(r, &old, next)); err != nil {
		return nil, err
	}
	if _, err := masterKey(tx.World); err != nil {
		return nil, err
	}
	err = setSecrets(tx, field{"", in.AccessKey, &next.AccessKey}, field{"", in.SecretKey, &next.SecretKey})
	if err := cmp.Or(err, setEncryptionKeys(tx, next, in), checkIdle(tx.World, &old, next)); err != nil {
		return nil, err
	}
	if err := checkKeysRemain(r.Catalog, next); err != nil {
		return nil, err
	}
	if old.Options.LockDays > 0 && next.Options.LockDays == 0 {
		tx.Note(warning("New backups are no longer locked.", "", ""))
	}
	next.Capabilities = r.Capabilities
	if !created && !IsSameView(&old, next) {
		forgetBackups(tx, &old, next)
	}
	return append(putRemote(tx, next, created), limitations(next)...), nil
}

// setS3Fields applies everything except the secrets.
func setS3Fields(next *model.Remote, in *v1.S3Remote, isNew bool) error {
	err := setFields(isNew, field{"endpoint", in.Endpoint, &next.Endpoint}, field{"bucket", in.Bucket, &next.Bucket},
		field{"region", in.Region, &next.Region})
	err = cmp.Or(checkNoCredentials("endpoint", in.Endpoint), err)
	if err := cmp.Or(err, setLimits(next, in.RemoteLimits), setOptions(&next.Options, in.S3Options)); err != nil {
		return err
	}
	if in.Managed && !isNew && !next.Managed {
		return optionError("managed", "it can be set only at creation", "Delete the remote, and create it again.")
	}
	next.Managed = next.Managed || in.Managed
	next.AllowUnencrypted = *cmp.Or(in.AllowUnencrypted, &next.AllowUnencrypted)
	next.CA = *cmp.Or(in.CACertificate, &next.CA)
	next.PathStyle = next.PathStyle || in.UsePathStyle
	if in.CredentialChain == nil && (in.AccessKey != "" || in.SecretKey != "") {
		next.Options.CredentialChain = false
	}
	if !next.Options.CredentialChain {
		return setFields(next.AccessKey == "", field{"access_key", in.AccessKey, new(string)},
			field{"secret_key", in.SecretKey, new(string)})
	}
	next.AccessKey, next.SecretKey = "", ""
	if in.AccessKey != "" || in.SecretKey != "" {
		return optionError("credential_chain", "it excludes 'access_key' and 'secret_key'", "Omit the keys.")
	}
	return nil
}

// checkAdministrator keeps a driver's token from changing the protection of backups, and from using the hosts'
// credentials. It may still renew the keys of such a remote, and strengthen the protection of a managed remote. next
// is empty for a deletion.
func checkAdministrator(r *route.Request, old, next *model.Remote) error {
	if r.Caller.Role == authz.Administrator {
		return nil
	}
	refusal := apierror.New(v1.FailAccessDeniedCommand, "Only an administrator may change this remote.")
	var keys backupkey.Ring
	if in, hasBody := r.Body.(*v1.S3Remote); hasBody {
		keys, _ = backupkey.Parse(in.EncryptionKey) // setEncryptionKeys rejects an invalid key
	}
	changesKeys := len(keys) > 0 && !slices.Equal(keys.IDs(), old.Recipients)
	isRestricted := changesKeys || old.AllowUnencrypted != next.AllowUnencrypted
	permitted := old.Options
	if next.Managed {
		// A stolen token must not replace the key with one that only the thief knows. A key that reads no backup may
		// simply be wrong, and the driver could change it back just as well.
		readsNothing := r.Catalog != nil && len(r.Catalog.Backups)+len(r.Catalog.Unfetched) == 0
		needsProof := changesKeys && len(old.Recipients) > 0 && !readsNothing
		if needsProof && !slices.Contains(keys.IDs(), old.Recipients[0]) {
			return refusal.Because("the new keys do not include the current key %s", old.Recipients[0]).
				Fix("Keep the former keys in the lines after the new key.")
		}
		isRestricted, permitted.LockDays = false, max(old.Options.LockDays, next.Options.LockDays)
		if old.Endpoint == "" {
			permitted.Prefix = next.Options.Prefix
		}
	}
	isRedirected := old.IsExtended() && !isSameLocation(old, next)
	if !isRestricted && !isRedirected && permitted == next.Options {
		return nil
	}
	return refusal.Because("the change concerns its encryption, lock, credential chain or other options").
		Fix("Use a token with the role administrator, or a new remote with another name.")
}

func isSameLocation(a, b *model.Remote) bool {
	return a.Endpoint == b.Endpoint && a.Bucket == b.Bucket && a.Options.Prefix == b.Options.Prefix
}

// IsSameView reports whether two states of a remote show the same backups.
func IsSameView(a, b *model.Remote) bool {
	return isSameLocation(a, b) && a.Options.AsOf.Equal(b.Options.AsOf) && slices.Equal(a.Recipients, b.Recipients)
}

// checkIdle keeps the data and the manifest of a backup from being written with different settings.
func checkIdle(w *model.World, old, next *model.Remote) error {
	for t := range w.Transfers.All {
		isRunning := t.Active() && model.Key(t.Remote) == model.Key(old.Name)
		if isRunning && !IsSameView(old, next) {
			return apierror.New(v1.FailInUse, "Cannot change the location or the encryption of remote '%s'.", old.Name).
				Because("a %s of resource '%s' is in progress", route.TransferKindName(t.Kind), t.Definition).
				Fix("Repeat the command when it has finished, or abort it with 'backup abort %s %s'.",
					old.Name, t.Definition)
		}
	}
	return nil
}

// checkKeysRemain refuses to forget a key that a backup needs. It also keeps a driver, whose users see no warning,
// from hiding unencrypted backups behind a first key. c is nil without forget_old_keys, which a driver always sets.
func checkKeysRemain(c *backupmanifest.Catalog, next *model.Remote) error {
	for _, b := range slices.Backward(cmp.Or(c, &backupmanifest.Catalog{}).Backups) {
		switch id := b.Manifest.KeyID; {
		case id == "":
			return optionError("encryption_key", "backup '"+b.ID()+"' is not encrypted, and a remote with a key "+
				"would no longer read it", "Use the key for a new remote with another name and prefix.")
		case slices.Contains(next.Recipients, id):
		case next.Managed:
			return optionError("encryption_key", "backup '"+b.ID()+"' still needs key "+id,
				"Keep the former keys in the lines after the new key.")
		default:
			return optionError("forget_old_keys", "backup '"+b.ID()+"' still needs key "+id,
				"Wait until 'backup list "+next.Name+" --details' no longer shows that key, or delete those backups.")
		}
	}
	return nil
}

// forgetBackups stops counting on the earlier backups if the remote can no longer read them.
func forgetBackups(tx *model.Tx, old, next *model.Remote) {
	startsEncrypting := len(old.Recipients) == 0 && len(next.Recipients) > 0 && next.CanWrite()
	if !startsEncrypting && isSameLocation(old, next) {
		return
	}
	tx.Note(warning("Earlier backups may no longer be restored or expired through this remote.",
		"Its location or its encryption has changed.", "To use them, create a remote with the former settings."))
	for _, t := range slices.Collect(tx.Transfers.All) {
		if !t.Active() && t.Problem == "" && model.Key(t.Remote) == model.Key(old.Name) {
			tx.DeleteTransfer(t)
		}
	}
}

// bucketToProbe returns the settings of the bucket as they will be after the request, so that they can be
// tested before they are stored. It returns nil for an unusable name, which Write then reports.
func bucketToProbe(w *model.World, r *route.Request) (*link.Remote, error) {
	in, next := r.Body.(*v1.S3Remote), model.Remote{}
	if n := r.Param("remote"); n != "" {
		existing, err := findToModify(w, n, model.RemoteS3)
		if err != nil {
			return nil, err
		}
		next = *existing
	} else if _, exists := w.Remotes.Get(in.RemoteName); exists || name.CheckRemote(in.RemoteName) != nil {
		return nil, nil //nolint:nilerr // see above
	}
	old := next
	if err := setS3Fields(&next, in, next.Name == ""); err != nil {
		return nil, err
	}
	if err := checkAdministrator(r, &old, &next); err != nil {
		return nil, err
	}
	out, err := S3Settings(w, &next)
	out.AccessKey, out.SecretKey = cmp.Or(in.AccessKey, out.AccessKey), cmp.Or(in.SecretKey, out.SecretKey)
	return &out, err
}

// S3Settings returns the connection settings and the decrypted credentials of an S3 remote. It fails with
// FAIL_NOT_FOUND_CRYPT_KEY if they cannot currently be decrypted.
func S3Settings(w *model.World, r *model.Remote) (link.Remote, error) {
	out := link.Remote{Endpoint: r.Endpoint, Bucket: r.Bucket, Region: r.Region, PathStyle: r.PathStyle, CA: r.CA,
		S3Options: r.Options, Capabilities: r.Capabilities}
	err := getSecrets(w, r, field{"", r.AccessKey, &out.AccessKey}, field{"", r.SecretKey, &out.SecretKey})
	return out, err
}

// EncryptionKeys returns the keys for the manifests of a remote, which never leave the controller.
func EncryptionKeys(w *model.World, r *model.Remote) (backupkey.Ring, error) {
	var text string
	if err := getSecrets(w, r, field{"", r.EncryptionKey, &text}); err != nil {
		return nil, err
	}
	return backupkey.Parse(text)
}

func getSecrets(w *model.World, r *model.Remote, secrets ...field) error {
	k, err := masterKey(w)
	if err != nil {
		return err
	}
	for _, s := range secrets {
		if s.value == "" {
			continue
		}
		if *s.dst, err = k.Decrypt(s.value); err != nil {
			return apierror.New(v1.FailCryptInit, "Cannot decrypt the keys of remote '%s'.", r.Name).Because("%v", err).
				Fix("Set them again with 'remote modify s3 %s'.", r.Name).Ref("Remote", r.Name).Wrap(err)
		}
	}
	return nil
}

func setEncryptionKeys(tx *model.Tx, next *model.Remote, in *v1.S3Remote) error {
	if in.EncryptionKey == "" && !in.ForgetOldKeys {
		return nil
	}
	keys, err := backupkey.Parse(in.EncryptionKey)
	switch {
	case err != nil: // reported below
	case len(keys) == 0:
		err = errors.New("it contains no key")
	case !in.ForgetOldKeys:
		var old backupkey.Ring
		if old, err = EncryptionKeys(tx.World, next); err != nil {
			return err
		}
		keys, err = backupkey.Parse(keys.Text() + old.Text())
	}
	if err != nil {
		return optionError("encryption_key", err.Error(),
			"Pass a file from 'remote generate-key' or 'openssl rand -hex 32' to --encryption-key-file.")
	}
	next.Recipients = keys.IDs()
	tx.Note(apicall.Info(v1.MaskInfo, "New backups are encrypted for the key "+next.Recipients[0]+"."))
	return setSecrets(tx, field{"", keys.Text(), &next.EncryptionKey})
}
