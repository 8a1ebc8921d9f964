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

// A certificate carries its role as a URI name, such as holdfast:controller:7 for the controller of epoch 7.
const (
	scheme         = "holdfast"
	roleController = "controller"
	roleSatellite  = "satellite"
	roleCandidate  = "candidate" // a satellite that belongs to no cluster yet
	roleSuccessor  = "successor" // the CA that replaces the issuer
)

func roleName(parts ...string) *url.URL {
	return &url.URL{Scheme: scheme, Opaque: strings.Join(parts, ":")}
}

func controllerName(epoch uint64) *url.URL {
	return roleName(roleController, strconv.FormatUint(epoch, 10))
}

func satelliteName() *url.URL { return roleName(roleSatellite) }

// parseRole returns the role of a certificate and the remaining parts of its name.
func parseRole(c *x509.Certificate) (role string, rest []string) {
	if len(c.URIs) != 1 || c.URIs[0].Scheme != scheme {
		return "", nil
	}
	parts := strings.Split(c.URIs[0].Opaque, ":")
	return parts[0], parts[1:]
}

// ControllerInfo is the identity of a controller according to its certificate.
type ControllerInfo struct {
	// Cluster is the fingerprint of the CA that signed the certificate.
	Cluster string
	// Epoch is the epoch of the lease under which the certificate was issued.
	Epoch uint64
}

// IdentifyController verifies the chain that a client has presented: its own certificate and the CA
// certificate. The satellite must check separately that this CA belongs to its own cluster.
func IdentifyController(chain []*x509.Certificate, now time.Time) (ControllerInfo, error) {
	if len(chain) != 2 {
		return ControllerInfo{}, errors.New("the client did not present a cluster certificate")
	}
	leaf, authority := chain[0], chain[1]
	if err := leaf.CheckSignatureFrom(authority); err != nil {
		return ControllerInfo{}, fmt.Errorf("the client certificate is not signed by the CA in its chain: %w", err)
	}
	// A certificate that is not valid yet is accepted, because that only indicates a wrong clock.
	if now.After(leaf.NotAfter) {
		return ControllerInfo{}, fmt.Errorf("the client certificate expired at %s; the time on this host is %s",
			leaf.NotAfter.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339))
	}
	certRole, rest := parseRole(leaf)
	if certRole != roleController || len(rest) != 1 || !slices.Contains(leaf.ExtKeyUsage, x509.ExtKeyUsageClientAuth) {
		return ControllerInfo{}, errors.New("the client certificate is not a controller certificate")
	}
	epoch, err := strconv.ParseUint(rest[0], 10, 64)
	if err != nil {
		return ControllerInfo{}, errors.New("the client certificate contains no epoch")
	}
	return ControllerInfo{Cluster: Fingerprint(authority), Epoch: epoch}, nil
}

// Affiliation says which cluster a satellite belongs to, according to its certificate.
type Affiliation int

// Affiliations of a satellite.
const (
	// Unclaimed means that the satellite belongs to no cluster.
	Unclaimed Affiliation = iota
	// Member means that the satellite has a certificate from this cluster's CA.
	Member
	// Foreign means that the satellite belongs to another cluster.
	Foreign
	// Outdated means that the satellite has a certificate from an earlier CA of this cluster.
	Outdated
)

// SatelliteInfo is the identity of a satellite according to its certificate.
type SatelliteInfo struct {
	// Identity is the fingerprint of the satellite's key, which never changes.
	Identity    string
	Affiliation Affiliation
	// Cluster is the fingerprint of the CA that a foreign satellite presents.
	Cluster string
	// NeedsRenewal is set if the certificate is due for renewal.
	NeedsRenewal bool
	// Certificate is the certificate that the satellite presented.
	Certificate *x509.Certificate
}

// IdentifySatellite evaluates the chain that a satellite has presented. An expired certificate is accepted,
// because the key identifies the satellite and a host that was powered off for years must be able to rejoin.
func (a Authority) IdentifySatellite(chain []*x509.Certificate, now time.Time) (SatelliteInfo, error) {
	if len(chain) == 0 {
		return SatelliteInfo{}, errors.New("the satellite did not present a certificate")
	}
	leaf := chain[0]
	info := SatelliteInfo{Identity: Fingerprint(leaf), Certificate: leaf}
	certRole, _ := parseRole(leaf)
	switch {
	case certRole == roleCandidate:
		info.Affiliation = Unclaimed
	case certRole != roleSatellite:
		return SatelliteInfo{}, errors.New("the server's certificate is not a satellite certificate")
	case leaf.CheckSignatureFrom(a.cert) != nil:
		info.Affiliation = Foreign
		if len(chain) > 1 {
			info.Cluster = Fingerprint(chain[1])
		}
		if len(chain) > 1 && Successor(chain[1], a.Endorsements) == a.ClusterFingerprint() {
			info.Affiliation, info.NeedsRenewal = Outdated, true
		}
	default:
		info.Affiliation, info.NeedsRenewal = Member, now.After(leaf.NotBefore.Add(backdate+renewAfter))
	}
	return info, nil
}
