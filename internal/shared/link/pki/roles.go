package pki

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Certificates carry their role as a name, such as holdfast:controller:7 for the
// controller of the seventh epoch.
const (
	scheme         = "holdfast"
	roleController = "controller"
	roleSatellite  = "satellite"
	roleCandidate  = "candidate"
)

func roleName(parts ...string) *url.URL {
	return &url.URL{Scheme: scheme, Opaque: strings.Join(parts, ":")}
}

func controllerName(epoch uint64) *url.URL {
	return roleName(roleController, strconv.FormatUint(epoch, 10))
}

func satelliteName() *url.URL { return roleName(roleSatellite) }

// role reads the role of a certificate and what follows it.
func role(c *x509.Certificate) (role string, rest []string) {
	if len(c.URIs) != 1 || c.URIs[0].Scheme != scheme {
		return "", nil
	}
	parts := strings.Split(c.URIs[0].Opaque, ":")
	return parts[0], parts[1:]
}

// Caller is a controller as its certificate shows it.
type Caller struct {
	// Cluster is the fingerprint of the authority that vouches for the controller.
	Cluster string
	// Epoch is that of the lease under which the certificate was made.
	Epoch uint64
}

// Controller reads the certificates that a caller has shown: its own, and that of the
// authority. Whether the authority is the right one is for the satellite to say.
func Controller(shown []*x509.Certificate, now time.Time) (Caller, error) {
	if len(shown) != 2 {
		return Caller{}, errors.New("the caller has shown no certificate of a cluster")
	}
	own, authority := shown[0], shown[1]
	if err := own.CheckSignatureFrom(authority); err != nil {
		return Caller{}, fmt.Errorf("the caller's certificate is not by the authority that it names: %w", err)
	}
	// One that is not valid yet only shows that a clock is wrong.
	if now.After(own.NotAfter) {
		return Caller{}, fmt.Errorf("the caller's certificate has expired at %s; this host's clock says %s",
			own.NotAfter.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	what, rest := role(own)
	if what != roleController || len(rest) != 1 || !slices.Contains(own.ExtKeyUsage, x509.ExtKeyUsageClientAuth) {
		return Caller{}, errors.New("the caller's certificate is not that of a controller")
	}
	epoch, err := strconv.ParseUint(rest[0], 10, 64)
	if err != nil {
		return Caller{}, errors.New("the caller's certificate names no epoch")
	}
	return Caller{Cluster: Fingerprint(authority), Epoch: epoch}, nil
}

// Standing is what a machine belongs to, as its certificate shows.
type Standing int

// Standings of a machine.
const (
	// Free machines belong to no cluster.
	Free Standing = iota
	// Ours have a certificate of the authority.
	Ours
	// Foreign machines belong to another cluster.
	Foreign
)

// Machine is a satellite as its certificate shows it.
type Machine struct {
	// Identity is the fingerprint of the machine's own key, which it keeps for good.
	Identity string
	Standing Standing
	// Cluster is the fingerprint of the authority that a foreign machine names.
	Cluster string
	// Renew tells that the certificate should be made anew.
	Renew bool
	// Certificate is what the machine has shown.
	Certificate *x509.Certificate
}

// Machine reads the certificates that a satellite has shown. An expired one still shows
// whose machine it is, for the key is what counts: a host that was off for years comes back.
func (a Authority) Machine(shown []*x509.Certificate, now time.Time) (Machine, error) {
	if len(shown) == 0 {
		return Machine{}, errors.New("the satellite has shown no certificate")
	}
	own := shown[0]
	m := Machine{Identity: Fingerprint(own), Certificate: own}
	what, _ := role(own)
	switch {
	case what == roleCandidate:
		m.Standing = Free
	case what != roleSatellite:
		return Machine{}, errors.New("what answers has a certificate, but not that of a satellite")
	case own.CheckSignatureFrom(a.cert) != nil:
		m.Standing = Foreign
		if len(shown) > 1 {
			m.Cluster = Fingerprint(shown[1])
		}
	default:
		m.Standing, m.Renew = Ours, now.After(own.NotBefore.Add(early+renewAfter))
	}
	return m, nil
}
