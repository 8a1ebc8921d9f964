package remote

import (
	"cmp"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// field is a text that a request gives, by its name there.
type field struct {
	name, value string
	to          *string
}

// take puts what was given in its place; what was not stays. A new remote needs all of them.
func take(all bool, fields ...field) error {
	for _, f := range fields {
		if f.value == "" && all {
			return apierror.New(v1.FailInvalidBackupConfig, "The remote cannot be created.").Because("field '%s' is missing or empty", f.name).Fix("Give it.")
		}
		*f.to = cmp.Or(f.value, *f.to)
	}
	return nil
}

// master is the key that secrets of remotes are encrypted with.
func master(w *model.World) (masterkey.Key, error) {
	if k, ok := w.MasterKey(); ok {
		return k, nil
	}
	f := apierror.New(v1.FailNotFoundCryptKey, "The keys of remotes need the cluster's master passphrase.")
	if w.Crypt() == nil {
		return masterkey.Key{}, f.Because("none has been set, and keys are stored encrypted only").Fix("Set one with 'encryption create-passphrase'.")
	}
	return masterkey.Key{}, f.Because("it has not been entered since the controller was started").Fix("Enter it with 'encryption enter-passphrase'.")
}

// seal encrypts those secrets that a request gives; the others stay.
func seal(tx *model.Tx, secrets ...field) error {
	for _, s := range secrets {
		if s.value == "" {
			continue
		}
		k, err := master(tx.World)
		if err != nil {
			return err
		}
		if *s.to, err = k.Encrypt(s.value, tx.Random); err != nil {
			return err
		}
	}
	return nil
}

func putS3(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.S3Remote)
	next, created, err := begun(tx, r, in.RemoteName, model.RemoteS3)
	if err != nil {
		return nil, err
	}
	err = take(created, field{"endpoint", in.Endpoint, &next.Endpoint}, field{"bucket", in.Bucket, &next.Bucket}, field{"region", in.Region, &next.Region})
	if err != nil {
		return nil, err
	}
	if err := setLimits(next, in.RemoteLimits); err != nil {
		return nil, err
	}
	next.CA = *cmp.Or(in.CACertificate, &next.CA)
	next.PathStyle = next.PathStyle || in.UsePathStyle
	var access, secret string
	if err := take(created, field{"access_key", in.AccessKey, &access}, field{"secret_key", in.SecretKey, &secret}); err != nil {
		return nil, err
	}
	if err := seal(tx, field{"", access, &next.AccessKey}, field{"", secret, &next.SecretKey}); err != nil {
		return nil, err
	}
	return stored(tx, next, created), nil
}

// reachS3 is the bucket as it will be, to be tried before it is stored. What cannot be stored
// is not tried: Write says why.
func reachS3(w *model.World, r *routes.Request) (*link.Remote, error) {
	in := r.Body.(*v1.S3Remote)
	out := link.Remote{}
	if n := r.Param("remote"); n != "" {
		known, err := Find(w, n, model.RemoteS3)
		if err != nil {
			return nil, err
		}
		if out, err = Open(w, known); err != nil {
			return nil, err
		}
	} else if _, taken := w.Remotes.Get(in.RemoteName); taken || in.RemoteName == "" {
		return nil, nil
	}
	for _, f := range []field{{"", in.Endpoint, &out.Endpoint}, {"", in.Bucket, &out.Bucket}, {"", in.Region, &out.Region}, {"", in.AccessKey, &out.AccessKey}, {"", in.SecretKey, &out.SecretKey}} {
		if *f.to = cmp.Or(f.value, *f.to); *f.to == "" {
			return nil, nil
		}
	}
	if _, err := master(w); err != nil {
		return nil, err
	}
	out.CA = *cmp.Or(in.CACertificate, &out.CA)
	out.PathStyle = out.PathStyle || in.UsePathStyle
	return &out, nil
}

// Open gives what is needed to reach an S3 remote, with its keys. FAIL_NOT_FOUND_CRYPT_KEY
// says that they cannot be decrypted now.
func Open(w *model.World, r *model.Remote) (link.Remote, error) {
	k, err := master(w)
	if err != nil {
		return link.Remote{}, err
	}
	out := link.Remote{Endpoint: r.Endpoint, Bucket: r.Bucket, Region: r.Region, PathStyle: r.PathStyle, CA: r.CA}
	for _, s := range []field{{"", r.AccessKey, &out.AccessKey}, {"", r.SecretKey, &out.SecretKey}} {
		if *s.to, err = k.Decrypt(s.value); err != nil {
			return link.Remote{}, apierror.New(v1.FailCryptInit, "The keys of remote '%s' cannot be decrypted.", r.Name).Because("%v", err).
				Fix("Set them anew with 'remote modify s3 %s'.", r.Name).Ref("Remote", r.Name).Wrap(err)
		}
	}
	return out, nil
}

func putEBS(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.EbsRemote)
	next, created, err := begun(tx, r, in.RemoteName, model.RemoteEBS)
	if err != nil {
		return nil, err
	}
	if err := take(created, field{"availability_zone", in.AvailabilityZone, &next.Zone}); err != nil {
		return nil, err
	}
	if zone := next.Zone; created && in.Region == "" && len(zone) > 1 {
		next.Region = zone[:len(zone)-1] // eu-central-1a is in eu-central-1
	}
	next.Region = cmp.Or(in.Region, next.Region)
	next.Endpoint = cmp.Or(in.Endpoint, next.Endpoint, "https://ec2."+next.Region+".amazonaws.com")
	var access, secret string
	if err := take(created, field{"access_key", in.AccessKey, &access}, field{"secret_key", in.SecretKey, &secret}); err != nil {
		return nil, err
	}
	if err := seal(tx, field{"", access, &next.AccessKey}, field{"", secret, &next.SecretKey}); err != nil {
		return nil, err
	}
	for _, p := range volumesAt(tx.World, next.Name) {
		tx.PutPool(p) // its node has to hear of the change
	}
	return stored(tx, next, created), nil
}

// volumesAt are the storage pools whose volumes are at an EBS remote.
func volumesAt(w *model.World, name string) (out []*model.Pool) {
	for p := range w.Pools.All {
		if (p.Kind == v1.ProviderKindEbsInit || p.Kind == v1.ProviderKindEbsTarget) && model.Key(p.Props[model.KeyPoolBacking]) == model.Key(name) {
			out = append(out, p)
		}
	}
	return out
}
