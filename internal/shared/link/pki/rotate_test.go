package pki

import (
	"crypto/x509"
	"testing"
	"time"
)

func TestSuccessor(t *testing.T) {
	now := time.Now()
	must := func(a Authority, err error) Authority {
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	first, other := must(NewAuthority(now)), must(NewAuthority(now))
	second := must(first.Rotate(now))
	third := must(second.Rotate(now))
	// A compromised node makes a CA of the key for which it has a certificate.
	satellite, err := first.IssueSatellite(now, other.cert)
	if err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		trusted      *x509.Certificate
		endorsements [][]byte
		want         Authority
	}{
		"two rotations":         {first.cert, third.Endorsements, third},
		"one rotation":          {second.cert, third.Endorsements, third},
		"no way back":           {third.cert, second.Endorsements, third},
		"missing link":          {first.cert, third.Endorsements[1:], first},
		"another cluster":       {other.cert, third.Endorsements, other},
		"satellite certificate": {first.cert, [][]byte{satellite, []byte("garbage")}, first},
	} {
		if got := Successor(tc.trusted, tc.endorsements); got != tc.want.ClusterFingerprint() {
			t.Errorf("%s: the wrong CA is trusted", name)
		}
	}
}
