package remote

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// maxLockDays limits the cost of a typing error, because no user can shorten a lock.
const maxLockDays = 3660

var (
	prefixPattern = regexp.MustCompile(`^(\w[\w.=-]{0,99}(/\w[\w.=-]{0,99}){0,6})?$`)
	classPattern  = regexp.MustCompile(`^\w{0,64}$`)
	ssePattern    = regexp.MustCompile(`^(AES256|aws:kms(:[\w:/-]{1,256})?)?$`)
)

func optionError(field, cause, fix string) error {
	return apierror.New(v1.FailInvalidBackupConfig, "The settings of the remote are not valid.").
		Because("field '%s': %s", field, cause).Fix("%s", fix)
}

func setOptions(o *link.S3Options, in v1.S3Options) (err error) {
	o.Prefix = strings.Trim(*cmp.Or(in.Prefix, &o.Prefix), "/")
	o.StorageClass = *cmp.Or(in.StorageClass, &o.StorageClass)
	o.ServerSideEncryption = *cmp.Or(in.ServerSideEncryption, &o.ServerSideEncryption)
	o.CredentialChain = *cmp.Or(in.CredentialChain, &o.CredentialChain)
	o.LockDays = *cmp.Or(in.LockDays, &o.LockDays)
	o.Access = *cmp.Or(in.Access, &o.Access)
	if o.Access == v1.AccessReadWrite {
		o.Access = ""
	}
	if in.AsOf != nil {
		if o.AsOf, err = time.Parse(time.RFC3339, *in.AsOf); err != nil && *in.AsOf != "" {
			return optionError("as_of", "it is not a time with a zone", "Use a time such as 2026-12-24T18:00:00Z.")
		}
	}
	switch {
	case !prefixPattern.MatchString(o.Prefix):
		return optionError("prefix", "it is too long, or has an invalid directory name",
			"Use letters, digits and '_', '-', '.' or '=', as in clusters/prod.")
	case !classPattern.MatchString(o.StorageClass):
		return optionError("storage_class", "it is not a name", "Use a class such as STANDARD_IA.")
	case !ssePattern.MatchString(o.ServerSideEncryption):
		return optionError("server_side_encryption", "the method is unknown", "Use AES256, aws:kms or aws:kms:KEY.")
	case !slices.Contains([]string{"", v1.AccessWriteOnly, v1.AccessReadOnly}, o.Access):
		return optionError("access", "the mode is unknown", "Use read-write, write-only or read-only.")
	case o.LockDays < 0 || o.LockDays > maxLockDays:
		return optionError("lock_days", "it is out of range", fmt.Sprintf("Use 0 to %d.", maxLockDays))
	}
	return nil
}

func warning(message, cause, fix string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.WarnInvalidConfig, Message: message, Cause: cause, Correction: fix}
}

// limitations says what will not work with a remote.
func limitations(r *model.Remote) (out []v1.ApiCallRc) {
	const lifecycle = "Expire old objects with a lifecycle rule of the bucket."
	found, retest := r.Capabilities, "grant the permission and run 'remote modify s3 "+r.Name+"'."
	if !r.CanWrite() && !found.WriteOnce {
		out = append(out, apicall.Info(v1.MaskInfo, "The remote reads the current objects. If an intruder may have "+
			"overwritten or deleted backups in a versioned bucket, add --as-of."))
	}
	isProtected := found.CannotDelete && found.WriteOnce
	switch isWriteOnly := r.Options.Access == v1.AccessWriteOnly; {
	case found.CannotWrite:
		return append(out, warning("The remote can restore backups, but not create or delete them.",
			"The credentials may not write to the bucket.", "If that is not intended, "+retest))
	case !r.CanWrite():
		return out
	case isWriteOnly && r.Options.LockDays == 0 && !isProtected:
		out = append(out, warning("An intruder who obtains the credentials can still destroy backups.",
			"They may delete objects, or overwrite them in a bucket without versioning.",
			"Enable versioning and deny s3:DeleteObjectVersion, or use --lock-days."))
	case found.CannotDelete && !isWriteOnly:
		out = append(out, warning("Retention and 'backup delete' will not work, and failed backups leave objects.",
			"The credentials or the bucket's default lock prevent deletions.", lifecycle+" Alternatively, "+retest))
	}
	if r.Options.Access == v1.AccessWriteOnly {
		out = append(out, apicall.Info(v1.MaskInfo, "Schedules delete nothing on a write-only remote. "+lifecycle))
	}
	if found.CannotAbortUploads {
		out = append(out, warning("The parts of interrupted uploads will remain in the bucket.",
			"The credentials may not list or abort multipart uploads.",
			"Add a lifecycle rule that aborts incomplete uploads, or "+retest))
	}
	return out
}

// CheckWritable returns why a remote does not accept new backups or, if forDeletion is set, deletions.
func CheckWritable(r *model.Remote, forDeletion bool) error {
	verb, isAllowed := "create", r.CanWrite()
	if forDeletion {
		verb, isAllowed = "delete", r.CanDelete()
	}
	refusal := apierror.New(v1.FailInvalidBackupConfig, "Cannot %s backups on remote '%s'.", verb, r.Name)
	switch {
	case isAllowed:
		return nil
	case !r.Options.AsOf.IsZero():
		return refusal.Because("it shows the bucket as of an earlier time").Fix("Use another remote.")
	case r.Options.Access != "" && !r.Capabilities.CannotWrite:
		return refusal.Because("it is %s", r.Options.Access).
			Fix("Use another remote, or run 'remote modify s3 %s --access-mode read-write'.", r.Name)
	}
	return refusal.Because("the bucket denied that when the remote was last tested").
		Fix("Grant the permission, and run 'remote modify s3 %s' to test it again.", r.Name)
}
