package remote

import (
	"cmp"
	"net/netip"
	"net/url"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func putLinstor(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.LinstorRemote)
	next, created, err := begun(tx, r, in.RemoteName, model.RemoteLinstor)
	if err != nil {
		return nil, err
	}
	address := in.URL
	if address != "" {
		if address, err = controllerURL(address); err != nil {
			return nil, err
		}
	}
	if err := take(created, field{"url", address, &next.Endpoint}); err != nil {
		return nil, err
	}
	if (in.Token != "" || next.Token != "") && readable(next.Endpoint) {
		return nil, apierror.New(v1.FailInvalidBackupConfig, "The token is not sent to '%s'.", next.Endpoint).
			Because("whoever is on the way could read it: field 'url' has no https").Fix("Write the address like https://controller.example.com:3371.")
	}
	if in.Fingerprint != "" {
		sum, ok := certs.ParseFingerprint(in.Fingerprint)
		if !ok {
			return nil, apierror.New(v1.FailInvalidBackupConfig, "'%s' is no fingerprint of a certificate.", in.Fingerprint).
				Because("field 'fingerprint' must be a SHA-256 in hexadecimal: 64 digits, also with colons").Fix("'openssl x509 -noout -fingerprint -sha256' prints it.")
		}
		next.Fingerprint = sum
	} else if in.URL != "" || firstToken(next, in) {
		next.Fingerprint = ""
	}
	if err := seal(tx, field{"", in.Passphrase, &next.Passphrase}, field{"", in.Token, &next.Token}); err != nil {
		return nil, err
	}
	if err := setLimits(next, in.RemoteLimits); err != nil {
		return nil, err
	}
	notes, err := introduce(next, in, r.Other)
	if err != nil {
		return nil, err
	}
	if readable(next.Endpoint) {
		notes = append(notes, v1.ApiCallRc{RetCode: v1.MaskWarn, Message: "Others on the network can read what is sent to '" + next.Endpoint + "'.",
			Cause: "Its address has no https, and volumes that are not encrypted are sent as they are.", Correction: "Write the address like https://controller.example.com:3371.",
			ObjRefs: map[string]string{"Remote": next.Name}})
	}
	return append(stored(tx, next, created), notes...), nil
}

// firstToken tells whether a remote that had no token gets one. The certificate was taken as it was
// until then; nobody has confirmed it.
func firstToken(known *model.Remote, in *v1.LinstorRemote) bool {
	return in.Token != "" && known.Token == ""
}

// introduce takes over what the other cluster has said of itself.
func introduce(next *model.Remote, in *v1.LinstorRemote, other *routes.OtherCluster) ([]v1.ApiCallRc, error) {
	next.Cluster = cmp.Or(in.ClusterID, next.Cluster)
	if other == nil {
		return nil, nil
	}
	if other.Unvouched != "" {
		return []v1.ApiCallRc{{RetCode: v1.MaskWarn, Message: "The token was not sent to the other cluster.",
			Cause:      "No authority vouches for its certificate, which has the SHA-256 fingerprint " + other.Unvouched,
			Correction: "Compare it with that of the certificate there. If they are the same, use 'remote modify linstor " + next.Name + " --fingerprint " + other.Unvouched + "'.",
			ObjRefs:    map[string]string{"Remote": next.Name}}}, nil
	}
	if other.Problem != nil {
		return []v1.ApiCallRc{{RetCode: v1.MaskWarn, Message: "The other cluster did not say who it is.", Cause: other.Problem.Error(),
			Correction: "Check its address and its token. Once it answers, repeat this with 'remote modify linstor " + next.Name + "'.", ObjRefs: map[string]string{"Remote": next.Name}}}, nil
	}
	if in.ClusterID != "" && in.ClusterID != other.ID {
		return nil, apierror.New(v1.FailInvalidBackupConfig, "'%s' is another cluster.", next.Endpoint).
			Because("field 'cluster_id' is '%s', and the controller there says '%s'", in.ClusterID, other.ID).Fix("Leave the id out, or correct the address.")
	}
	next.Cluster, next.Fingerprint, next.Holdfast = other.ID, other.Fingerprint, other.Holdfast
	return nil, nil
}

// meetCluster is the other cluster as it will be reached. What cannot be stored is not tried:
// Write says why.
func meetCluster(w *model.World, r *routes.Request) (*routes.OtherCluster, error) {
	in := r.Body.(*v1.LinstorRemote)
	sum, ok := certs.ParseFingerprint(in.Fingerprint)
	if in.Fingerprint != "" && !ok {
		return nil, nil
	}
	out, anew := &routes.OtherCluster{}, in.Fingerprint != "" || in.URL != ""
	if n := r.Param("remote"); n != "" {
		known, err := Find(w, n, model.RemoteLinstor)
		if err != nil {
			return nil, err
		}
		if out, err = Cluster(w, known); err != nil && in.Token == "" {
			return nil, err
		}
		anew = anew || firstToken(known, in)
	}
	if anew {
		out.Fingerprint = sum
	}
	address, err := controllerURL(cmp.Or(in.URL, out.URL))
	out.URL, out.Token = address, cmp.Or(in.Token, out.Token)
	if err != nil || out.Token != "" && readable(out.URL) || IsLocal(w, &model.Remote{Endpoint: address, Cluster: cmp.Or(in.ClusterID, out.ID)}) {
		return nil, nil
	}
	return out, nil
}

// Cluster gives what is needed to reach the controller of another cluster.
// FAIL_NOT_FOUND_CRYPT_KEY says that its token cannot be decrypted now.
func Cluster(w *model.World, r *model.Remote) (*routes.OtherCluster, error) {
	out := &routes.OtherCluster{URL: r.Endpoint, Fingerprint: r.Fingerprint, ID: r.Cluster}
	if r.Token == "" {
		return out, nil
	}
	k, err := master(w)
	if err == nil {
		out.Token, err = k.Decrypt(r.Token)
	}
	return out, err
}

// Passphrase is the master passphrase of another cluster, which opens the keys of its encrypted
// volumes; empty where none was given.
func Passphrase(w *model.World, r *model.Remote) (string, error) {
	if r.Passphrase == "" {
		return "", nil
	}
	k, err := master(w)
	if err != nil {
		return "", err
	}
	return k.Decrypt(r.Passphrase)
}

// readable tells whether others on the network can read what is sent to an address.
func readable(address string) bool {
	u, err := url.Parse(address)
	return err == nil && u.Scheme != "https" && !loopback(u)
}

func loopback(u *url.URL) bool {
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Hostname() == "localhost" || err == nil && ip.IsLoopback()
}

// IsLocal tells whether a remote is this cluster itself, which needs neither network nor token. The
// id alone does not tell: a cluster that began with a copy of our database has it, too.
func IsLocal(w *model.World, r *model.Remote) bool {
	u, err := url.Parse(r.Endpoint)
	return r.Name == model.LocalRemote || err == nil && loopback(u) && r.Cluster != "" && r.Cluster == w.Props()["Cluster/LocalID"]
}

// controllerURL completes the address of another cluster's controller.
func controllerURL(s string) (string, error) {
	full := s
	if !strings.Contains(s, "://") {
		full = "http://" + s
	}
	u, err := url.Parse(full)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil {
		return "", apierror.New(v1.FailInvalidBackupConfig, "'%s' is no address of a controller.", s).
			Because("field 'url' must be a host name, or a URL with http or https and without a path").Fix("Write it like https://controller.example.com:3371.")
	}
	if u.Port() == "" {
		u.Host += map[string]string{"http": ":3370", "https": ":3371"}[u.Scheme]
	}
	u.Path = ""
	return u.String(), nil
}
