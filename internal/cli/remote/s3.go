package remote

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"

	"filippo.io/age"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
	"github.com/holdfast-storage/holdfast/internal/cli/args"
)

func s3Options(s *args.Spec) {
	caOption(s)
	limitOptions(s)
	s.Opt("--prefix", "directory within the bucket")
	s.Opt("--storage-class", "storage class of the volume data, such as STANDARD_IA")
	s.Opt("--server-side-encryption", "AES256, aws:kms or aws:kms:KEY")
	s.Flag("--credential-chain", "use each host's own AWS credentials, such as an instance role, instead of keys")
	s.Opt("--encryption-key-file", "encrypt new backups with the first key in this file; see 'remote generate-key'")
	s.Opt("--allow-unencrypted", "without a key, write backups although the bucket has encrypted backups").
		Choose("yes", "no")
	s.Opt("--lock-days", "make each backup and its chain undeletable for this many days; needs object lock").Int().
		Range(0, math.MaxInt32)
	s.Opt("--access-mode", "write-only never deletes, and read-only only restores").
		Choose(v1.AccessReadWrite, v1.AccessWriteOnly, v1.AccessReadOnly)
	s.Opt("--as-of", "read a versioned bucket as it was at this time, such as 2026-12-24T18:00:00Z")
}

// s3FromArgs returns the settings that creation and modification have in common.
func s3FromArgs(c *cli.Call, secret string) (v1.S3Remote, error) {
	given := func(option string) *string {
		if !c.Args.Given(option) {
			return nil
		}
		return new(c.Args.Str(option))
	}
	r := v1.S3Remote{RemoteName: c.Args.Str("name"), Endpoint: c.Args.Str("endpoint"), Bucket: c.Args.Str("bucket"),
		Region: c.Args.Str("region"), AccessKey: c.Args.Str("access_key"), SecretKey: secret,
		RemoteLimits: limitsFromArgs(c)}
	r.S3Options = v1.S3Options{Prefix: given("prefix"), StorageClass: given("storage-class"), AsOf: given("as-of"),
		ServerSideEncryption: given("server-side-encryption"), Access: given("access-mode"),
		LockDays: c.Args.Int32("lock-days")}
	if c.Args.Bool("credential-chain") {
		r.CredentialChain = new(true)
	}
	if allow := given("allow-unencrypted"); allow != nil {
		r.AllowUnencrypted = new(*allow == "yes")
	}
	if file := given("encryption-key-file"); file != nil {
		key, err := os.ReadFile(*file)
		if err != nil {
			return r, fmt.Errorf("cannot read --encryption-key-file: %w", err)
		}
		r.EncryptionKey = string(key) + "\n" // an empty file must be rejected, not mean no encryption
	}
	var err error
	r.CACertificate, err = caCertificate(c)
	return r, err
}

func generateKey() *cli.Command {
	return &cli.Command{
		Name: "generate-key", Short: "Writes a new key for encrypted backups to a file.",
		Args: func(s *args.Spec) { s.Pos("file", "file to create") },
		Run: func(_ context.Context, c *cli.Call) error {
			if c.Globals.DryRun || c.Globals.Curl {
				c.Printf("Would create %s. No request is needed.\n", c.Args.Str("file"))
				return nil
			}
			key, err := age.GenerateHybridIdentity()
			if err != nil {
				return err
			}
			f, err := os.OpenFile(c.Args.Str("file"), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
			if err != nil {
				return fmt.Errorf("cannot create the key file: %w", err)
			}
			_, err = fmt.Fprintf(f, "# public key: %s\n%s\n", key.Recipient(), key)
			if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
				return fmt.Errorf("cannot write the key file: %w", err)
			}
			c.Printf("Created %s. Keep a copy outside the cluster: without it, the backups cannot be restored.\n",
				f.Name())
			return nil
		},
	}
}
