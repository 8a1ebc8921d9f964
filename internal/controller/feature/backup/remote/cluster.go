package remote

import (
	"cmp"
	"net/netip"
	"net/url"
	"regexp"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func putLinstor(tx *model.Tx, r *route.Request, in *v1.LinstorRemote) ([]v1.ApiCallRc, error) {
	next, created, err := prepareRemote(tx, r, in.RemoteName, model.RemoteLinstor)
	if err != nil {
		return nil, err
	}
	address := in.URL
	if address != "" {
		if address, err = controllerURL(address); err != nil {
			return nil, err
		}
	}
	if err := setFields(created, field{"url", address, &next.Endpoint}); err != nil {
		return nil, err
	}
	if (in.Token != "" || next.Token != "") && isInsecure(next.Endpoint) {
		return nil, apierror.New(v1.FailInvalidBackupConfig, "Cannot send the token to '%s'.", next.Endpoint).
			Because("field 'url' does not use https, so the token could be intercepted").
			Fix("Use an address such as https://controller.example.com:3371.")
	}
	if in.Fingerprint != "" {
		sum, ok := certs.ParseFingerprint(in.Fingerprint)
		if !ok {
			return nil, apierror.New(v1.FailInvalidBackupConfig, "'%s' is not a valid certificate fingerprint.",
				in.Fingerprint).
				Because("field 'fingerprint' must be a SHA-256 hash of 64 hexadecimal digits, " +
					"optionally separated by colons").Fix("'openssl x509 -noout -fingerprint -sha256' prints it.")
		}
		next.Fingerprint = sum
	} else if in.URL != "" || isFirstToken(next, in) {
		next.Fingerprint = ""
	}
	if err := setSecrets(tx, field{"", in.Passphrase, &next.Passphrase}, field{"", in.Token, &next.Token}); err != nil {
		return nil, err
	}
	if err := setLimits(next, in.RemoteLimits); err != nil {
		return nil, err
	}
	notes, err := applyProbeResult(next, in, r.OtherCluster)
	if err != nil {
		return nil, err
	}
	if isInsecure(next.Endpoint) {
		notes = append(notes, v1.ApiCallRc{
			RetCode:    v1.MaskWarn,
			Message:    "Other hosts on the network can read the data that is sent to '" + next.Endpoint + "'.",
			Cause:      "The address does not use https, and unencrypted volumes are sent in plain text.",
			Correction: "Use an address such as https://controller.example.com:3371.",
			ObjRefs:    map[string]string{"Remote": next.Name},
		})
	}
	return append(putRemote(tx, next, created), notes...), nil
}

// isFirstToken reports whether a request sets a token on a remote that had none. Without a token, the
// certificate was accepted without confirmation by a user, so its stored fingerprint cannot be trusted.
func isFirstToken(existing *model.Remote, in *v1.LinstorRemote) bool {
	return in.Token != "" && existing.Token == ""
}

var clusterID = regexp.MustCompile(`^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)

// applyProbeResult stores the identity that the other cluster reported.
func applyProbeResult(next *model.Remote, in *v1.LinstorRemote, other *route.OtherCluster) ([]v1.ApiCallRc, error) {
	if in.ClusterID != "" && !clusterID.MatchString(in.ClusterID) {
		return nil, apierror.New(v1.FailInvalidConfig, "'%s' is not a cluster ID.", in.ClusterID).
			Because("field 'cluster_id' must be a UUID").Fix("Use the other controller's property Cluster/LocalID.")
	}
	next.Cluster = cmp.Or(in.ClusterID, next.Cluster)
	if other == nil {
		return nil, nil
	}
	if other.UntrustedFingerprint != "" {
		return []v1.ApiCallRc{{
			RetCode: v1.MaskWarn,
			Message: "The token was not sent to the other cluster.",
			Cause: "Its certificate is not signed by a trusted CA. The SHA-256 fingerprint is " +
				other.UntrustedFingerprint,
			Correction: "Compare it with the fingerprint of that cluster's certificate. If they match, " +
				"use 'remote modify linstor " + next.Name + " --fingerprint " + other.UntrustedFingerprint + "'.",
			ObjRefs: map[string]string{"Remote": next.Name},
		}}, nil
	}
	if other.Err != nil {
		return []v1.ApiCallRc{{
			RetCode: v1.MaskWarn,
			Message: "The other cluster did not report its identity.",
			Cause:   other.Err.Error(),
			Correction: "Check its address and token. Once it responds, retry with 'remote modify linstor " +
				next.Name + "'.",
			ObjRefs: map[string]string{"Remote": next.Name},
		}}, nil
	}
	if in.ClusterID != "" && in.ClusterID != other.ID {
		return nil, apierror.New(v1.FailInvalidBackupConfig, "'%s' is a different cluster.", next.Endpoint).
			Because("field 'cluster_id' is '%s', but the controller at that address reports '%s'",
				in.ClusterID, other.ID).Fix("Omit the cluster ID, or correct the address.")
	}
	next.Cluster, next.Fingerprint, next.RunsHoldfast = other.ID, other.Fingerprint, other.IsHoldfast
	return nil, nil
}

// clusterToProbe returns the connection settings of the other cluster as they will be after the request. It
// returns nil for invalid settings, which Write then reports.
func clusterToProbe(w *model.World, r *route.Request) (*route.OtherCluster, error) {
	in := r.Body.(*v1.LinstorRemote)
	sum, ok := certs.ParseFingerprint(in.Fingerprint)
	if in.Fingerprint != "" && !ok {
		return nil, nil
	}
	out, resetFingerprint := &route.OtherCluster{}, in.Fingerprint != "" || in.URL != ""
	if n := r.Param("remote"); n != "" {
		existing, err := findToModify(w, n, model.RemoteLinstor)
		if err != nil {
			return nil, err
		}
		if out, err = ClusterSettings(w, existing); err != nil && in.Token == "" {
			return nil, err
		}
		resetFingerprint = resetFingerprint || isFirstToken(existing, in)
	}
	if resetFingerprint {
		out.Fingerprint = sum
	}
	address, err := controllerURL(cmp.Or(in.URL, out.URL))
	out.URL, out.Token = address, cmp.Or(in.Token, out.Token)
	exposesToken := out.Token != "" && isInsecure(out.URL)
	if err != nil || exposesToken || IsLocal(w, &model.Remote{
		Endpoint: address,
		Cluster:  cmp.Or(in.ClusterID, out.ID),
	}) {
		return nil, nil
	}
	return out, nil
}

// ClusterSettings returns the connection settings for the controller of another cluster. It fails with
// FAIL_NOT_FOUND_CRYPT_KEY if the token cannot currently be decrypted.
func ClusterSettings(w *model.World, r *model.Remote) (*route.OtherCluster, error) {
	out := &route.OtherCluster{URL: r.Endpoint, Fingerprint: r.Fingerprint, ID: r.Cluster}
	if r.Token == "" {
		return out, nil
	}
	k, err := masterKey(w)
	if err == nil {
		out.Token, err = k.Decrypt(r.Token)
	}
	return out, err
}

// Passphrase returns the master passphrase of another cluster, which unlocks the keys of its encrypted
// volumes, or "" if none is stored.
func Passphrase(w *model.World, r *model.Remote) (string, error) {
	if r.Passphrase == "" {
		return "", nil
	}
	k, err := masterKey(w)
	if err != nil {
		return "", err
	}
	return k.Decrypt(r.Passphrase)
}

// isInsecure reports whether other hosts on the network can read the data that is sent to an address.
func isInsecure(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Scheme != "https" && !isLoopback(u)
}

func isLoopback(u *url.URL) bool {
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || (err == nil && ip.IsLoopback())
}

// IsLocal reports whether a remote refers to this cluster, in which case it needs neither a network
// connection nor a token. The cluster ID alone is not sufficient, because a cluster that was started from a
// backup of this database has the same ID.
func IsLocal(w *model.World, r *model.Remote) bool {
	u, err := url.Parse(r.Endpoint)
	sameID := r.Cluster != "" && r.Cluster == w.Props()["Cluster/LocalID"]
	onThisHost := err == nil && isLoopback(u)
	return r.Name == model.LocalRemote || (onThisHost && sameID)
}

// controllerURL validates the address of another cluster's controller and adds the default scheme and port.
func controllerURL(s string) (string, error) {
	if err := checkNoCredentials("url", s); err != nil {
		return "", err
	}
	full := s
	if !strings.Contains(s, "://") {
		full = "http://" + s
	}
	u, err := url.Parse(full)
	if err != nil || !isBaseURL(u) {
		return "", apierror.New(v1.FailInvalidBackupConfig, "'%s' is not a valid controller address.", s).
			Because("field 'url' must be a host name, or a URL with http or https and without a path").
			Fix("Use an address such as https://controller.example.com:3371.")
	}
	if u.Port() == "" {
		u.Host += map[string]string{"http": ":3370", "https": ":3371"}[u.Scheme]
	}
	u.Path = ""
	return u.String(), nil
}

// checkNoCredentials must precede the checks that quote an address. It does not parse the address, because a password
// may make it invalid.
func checkNoCredentials(field, address string) error {
	if !strings.ContainsAny(address, "@?") {
		return nil
	}
	return apierror.New(v1.FailInvalidBackupConfig, "The address of the remote is not valid.").
		Because("field '%s' contains a user name or a password, or a query", field).
		Fix("Omit everything up to the @ and from the ?; credentials have their own fields.")
}

// isBaseURL reports whether u is an HTTP or HTTPS URL with a host but no path, query or user.
func isBaseURL(u *url.URL) bool {
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	hasExtras := strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil
	return isHTTP && u.Hostname() != "" && !hasExtras
}
