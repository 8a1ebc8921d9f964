package s3

import (
	"context"
	"crypto/tls"
	"encoding/xml"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

func badEndpoint(endpoint string) error {
	return lasting(apierror.New(v1.FailInvalidBackupConfig, "'%s' is no address of an S3 service.", endpoint).
		Because("field 'endpoint' must be a host name, or a URL with http or https and without a path").
		Fix("Write it like s3.eu-central-1.amazonaws.com or https://s3.example.com:9000."))
}

func badCA() error {
	return lasting(apierror.New(v1.FailInvalidBackupConfig, "The certificate authority of the remote cannot be used.").
		Because("field 'ca_certificate' must hold certificates in PEM, and no private key").
		Fix("Give --ca-file a file with nothing but blocks that begin with -----BEGIN CERTIFICATE-----."))
}

// known says of S3's error codes what is wrong and what to do.
func known() map[string][2]string {
	const keys = "Correct fields 'access_key' and 'secret_key'."
	return map[string][2]string{
		"NoSuchBucket":          {"there is no bucket of that name", "Create the bucket, or correct field 'bucket'."},
		"InvalidBucketName":     {"no bucket can have that name", "Correct field 'bucket'."},
		"InvalidAccessKeyId":    {"the service does not know the access key (field 'access_key')", keys},
		"XAdminUserNotFound":    {"the service does not know the access key (field 'access_key')", keys},
		"SignatureDoesNotMatch": {"the secret key (field 'secret_key') does not belong to the access key", keys},
		"AccessDenied":          {"the keys are valid, but have no permission for that", "Allow them to list the bucket, and to read, write and delete its objects and multipart uploads."},
		"AllAccessDisabled":     {"the bucket is locked", "Ask whoever runs the S3 service."},
		"RequestTimeTooSkewed":  {"the clocks of this host and the S3 service differ too much", "Set the clock of the host; chrony or systemd-timesyncd keep it right."},
		"PermanentRedirect":     {"the bucket is in another region", "Correct fields 'region' and 'endpoint'."},
		"AuthorizationHeaderMalformed": {"the bucket is in another region than field 'region' says",
			"Correct field 'region'."},
		"QuotaExceeded":      {"the quota of the bucket is used up", "Delete old backups, or raise the quota."},
		"XMinioStorageFull":  {"the S3 service is full", "Delete old backups, or extend it."},
		"EntityTooLarge":     {"the object is too large for the service", "Use a service that takes objects of that size."},
		"MethodNotAllowed":   {"the service does not support it", "Use a service with multipart uploads."},
		"NotImplemented":     {"the service does not support it", "Use a service with multipart uploads."},
		"ObjectLocked":       {"the object is locked against deletion", "Wait until its retention time is over."},
		"InvalidObjectState": {"the object was moved to an archive", "Bring it back with the tools of the S3 service first."},
	}
}

// explain turns an error of the service into one that says what to do, and whether to try again.
func (b *Bucket) explain(what string, err error) error {
	if err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	f := apierror.New(v1.FailInvalidBackupConfig, "Bucket '%s' at %s: cannot %s.", b.remote.Bucket, b.remote.Endpoint, what).Wrap(err)
	r := minio.ToErrorResponse(err)
	if words, ok := known()[r.Code]; ok {
		return lasting(f.Because("%s", words[0]).Fix("%s", words[1]))
	}
	switch r.Code {
	case minio.NoSuchKey, minio.NoSuchUpload:
		return missing{f.Because("it is not there")}
	}
	var dns *net.DNSError
	var cert *tls.CertificateVerificationError
	var markup *xml.SyntaxError
	switch {
	case errors.As(err, &markup):
		return f.Because("its answer is not the XML of S3").Fix("Check that field 'endpoint' is the address of an S3 service, not of its web pages.")
	case errors.As(err, &cert):
		return lasting(f.Because("its certificate is not trusted: %v", cert.Err).
			Fix("Give its certificate authority with --ca-file (field 'ca_certificate')."))
	case errors.As(err, &dns) && dns.IsNotFound:
		return lasting(f.Because("there is no host of that name: %s", dns.Name).Fix("Correct field 'endpoint', or use path style."))
	case strings.Contains(err.Error(), "server gave HTTP response to HTTPS client"):
		return lasting(f.Because("it does not speak TLS").Fix("Begin the endpoint with http://."))
	case r.StatusCode == http.StatusForbidden:
		return lasting(f.Because("it refuses the keys").Fix("Correct fields 'access_key' and 'secret_key'."))
	case r.StatusCode >= 400 && r.StatusCode < 500 && r.StatusCode != http.StatusRequestTimeout && r.StatusCode != http.StatusTooManyRequests && r.StatusCode != http.StatusConflict:
		return lasting(f.Because("it answers with HTTP status %d: %s", r.StatusCode, said(r)).
			Fix("Check that field 'endpoint' is the address of an S3 service, not of its web pages."))
	}
	return f.Because("%v", short(err)).Fix("Check that field 'endpoint' is the address of an S3 service that runs and can be reached from this host.")
}

func said(r minio.ErrorResponse) string {
	if r.Message == "" {
		return r.Code
	}
	return r.Message
}

// short leaves out the address of the request, which is long and says little.
func short(err error) error {
	var op *net.OpError
	if errors.As(err, &op) {
		return op
	}
	return err
}

// lasting marks a fault as one that trying again does not mend.
func lasting(f *apierror.Fault) error {
	f.Err = fmt.Errorf("%w: %w", shipping.ErrLasting, orNone(f.Err))
	return f
}

func orNone(err error) error {
	if err == nil {
		return errors.New("bad input")
	}
	return err
}

// missing is a fault about an object that is not there.
type missing struct{ *apierror.Fault }

// Is implements the matching of errors.Is.
func (missing) Is(target error) bool { return target == shipping.ErrNotFound }

// Unwrap gives the fault.
func (m missing) Unwrap() error { return m.Fault }
