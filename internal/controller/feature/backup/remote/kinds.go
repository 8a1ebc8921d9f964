package remote

import (
	"cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// field is a string field of a request: its JSON name, its value and its destination.
type field struct {
	name, value string
	dst         *string
}

// setFields copies each non-empty value to its destination. If required is set, as for a new remote, an empty
// value is an error.
func setFields(required bool, fields ...field) error {
	for _, f := range fields {
		if f.value == "" && required {
			return apierror.New(v1.FailInvalidBackupConfig, "Cannot create the remote.").
				Because("field '%s' is missing or empty", f.name).Fix("Specify the field.")
		}
		*f.dst = cmp.Or(f.value, *f.dst)
	}
	return nil
}

// masterKey returns the key with which the secrets of remotes are encrypted.
func masterKey(w *model.World) (masterkey.Key, error) {
	if k, ok := w.MasterKey(); ok {
		return k, nil
	}
	f := apierror.New(v1.FailNotFoundCryptKey, "The credentials of remotes require the cluster's master passphrase.")
	if w.WrappedKey() == nil {
		return masterkey.Key{}, f.Because("no master passphrase has been set, " +
			"and credentials are only stored encrypted").Fix("Set one with 'encryption create-passphrase'.")
	}
	return masterkey.Key{}, f.Because("it has not been entered since the controller started").
		Fix("Enter it with 'encryption enter-passphrase'.")
}

// setSecrets encrypts and stores each non-empty secret. The other secrets are unchanged.
func setSecrets(tx *model.Tx, secrets ...field) error {
	for _, s := range secrets {
		if s.value == "" {
			continue
		}
		k, err := masterKey(tx.World)
		if err != nil {
			return err
		}
		if *s.dst, err = k.Encrypt(s.value, tx.Random); err != nil {
			return err
		}
	}
	return nil
}

func putEBS(tx *model.Tx, r *route.Request, in *v1.EbsRemote) ([]v1.ApiCallRc, error) {
	next, created, err := prepareRemote(tx, r, in.RemoteName, model.RemoteEBS)
	if err != nil {
		return nil, err
	}
	if err := setFields(created, field{"availability_zone", in.AvailabilityZone, &next.Zone}); err != nil {
		return nil, err
	}
	if err := checkNoCredentials("endpoint", in.Endpoint); err != nil {
		return nil, err
	}
	if zone := next.Zone; created && in.Region == "" && len(zone) > 1 {
		next.Region = zone[:len(zone)-1] // eu-central-1a is in eu-central-1
	}
	next.Region = cmp.Or(in.Region, next.Region)
	next.Endpoint = cmp.Or(in.Endpoint, next.Endpoint, "https://ec2."+next.Region+".amazonaws.com")
	var access, secret string
	if err := setFields(created, field{"access_key", in.AccessKey, &access},
		field{"secret_key", in.SecretKey, &secret}); err != nil {
		return nil, err
	}
	if err := setSecrets(tx, field{"", access, &next.AccessKey}, field{"", secret, &next.SecretKey}); err != nil {
		return nil, err
	}
	for _, p := range ebsPools(tx.World, next.Name) {
		tx.PutPool(p) // causes the change to be sent to the pool's node
	}
	return putRemote(tx, next, created), nil
}

// ebsPools returns the storage pools whose volumes are on an EBS remote.
func ebsPools(w *model.World, name string) (out []*model.Pool) {
	for p := range w.Pools.All {
		if (p.Kind == v1.ProviderKindEbsInit || p.Kind == v1.ProviderKindEbsTarget) &&
			model.Key(p.Props[model.KeyPoolBacking]) == model.Key(name) {
			out = append(out, p)
		}
	}
	return out
}
