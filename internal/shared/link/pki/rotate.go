package pki

import (
	"crypto/rand"
	"crypto/x509"
	"fmt"
	"net/url"
	"slices"
	"time"
)

// maxEndorsements is the number of rotations that an offline satellite can miss. They must fit into a claim.
const maxEndorsements = 50

// Rotate returns a new CA that a has endorsed as its successor. The key of a is not needed afterwards, because
// a satellite that still trusts a follows the endorsement whenever it connects.
func (a Authority) Rotate(now time.Time) (Authority, error) {
	next, err := NewAuthority(now)
	if err != nil {
		return Authority{}, err
	}
	tmpl := &x509.Certificate{URIs: []*url.URL{roleName(roleSuccessor)}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign, NotBefore: next.cert.NotBefore, NotAfter: next.cert.NotAfter}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, a.cert, next.key.Public(), a.key)
	if err != nil {
		return Authority{}, fmt.Errorf("cannot endorse the new certificate authority: %w", err)
	}
	all := append(slices.Clone(a.Endorsements), der)
	next.Endorsements = all[max(len(all)-maxEndorsements, 0):]
	return next, nil
}

// Successor follows the endorsements that start at the CA trusted, and returns the fingerprint of the last CA. That
// is the fingerprint of trusted if it has endorsed no other CA.
func Successor(trusted *x509.Certificate, endorsements [][]byte) string {
	for _, der := range endorsements {
		c, err := x509.ParseCertificate(der)
		if err != nil {
			continue
		}
		// Without the role, every satellite could present its own certificate as an endorsement of its key.
		if certRole, _ := parseRole(c); certRole == roleSuccessor && c.CheckSignatureFrom(trusted) == nil {
			trusted = c
		}
	}
	return Fingerprint(trusted)
}
