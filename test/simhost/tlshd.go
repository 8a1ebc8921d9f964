package simhost

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"path"
	"slices"
)

// defaultTLSDirectory is the state directory of most simulated satellites.
const defaultTLSDirectory = "/var/lib"

// TLSDaemon is the state of a host's tlshd.
type TLSDaemon int

// The states of tlshd.
const (
	// TLSDaemonSupervised is Holdfast's daemon, which runs whenever it has a certificate.
	TLSDaemonSupervised TLSDaemon = iota
	// TLSDaemonDead is a daemon that does not run.
	TLSDaemonDead
	// TLSDaemonExternal is Holdfast's daemon with an administrator's certificates. All of them have the same CA.
	TLSDaemonExternal
	// TLSDaemonForeign is the daemon of ktls-utils, with certificates of that CA.
	TLSDaemonForeign
)

// SetTLSDaemon changes the state of tlshd. That does not affect established connections.
func (d *DRBD) SetTLSDaemon(state TLSDaemon) { d.m.withLock(func() { d.tlshd = state }) }

// SetTLSDirectory tells Holdfast's daemon the state directory of the satellite.
func (d *DRBD) SetTLSDirectory(dir string) { d.m.withLock(func() { d.tlshdDir = dir }) }

func (d *DRBD) tlsFile(name string) string {
	return path.Join(cmp.Or(d.tlshdDir, defaultTLSDirectory), name)
}

// ProbeTLSDaemon reports whether any tlshd is running, and whether it is Holdfast's.
func (d *DRBD) ProbeTLSDaemon() (isRunning, isSupervised bool) {
	d.m.withLock(func() { isRunning, isSupervised = d.hasTLSDaemon(), d.tlshd == TLSDaemonSupervised })
	return isRunning, isRunning && isSupervised
}

// HasOwnCertificates reports whether Holdfast's daemon runs with an administrator's certificates.
func (d *DRBD) HasOwnCertificates() (has bool) {
	d.m.withLock(func() { has = d.tlshd == TLSDaemonExternal })
	return has
}

func (s TLSDaemon) isAdministrators() bool { return s == TLSDaemonExternal || s == TLSDaemonForeign }

func (d *DRBD) hasTLSDaemon() bool {
	isConfigured := d.m.files.at(d.tlsFile("tlshd-certificate.pem")) != nil
	return d.tlshd.isAdministrators() || (d.tlshd == TLSDaemonSupervised && isConfigured)
}

// shakeHands models the TLS handshakes of a connection as DRBD 9.3.3 performs them. An end that has
// no daemon, or rejects its peer, becomes StandAlone. The other end only sees a timeout, and keeps trying.
func (l *drbdLink) shakeHands(o *drbdLink) (isDone bool) {
	here, there := l.res.d, o.res.d
	switch {
	case !here.hasTLSDaemon():
		l.failHandshake(-3)
	case !there.hasTLSDaemon():
		o.failHandshake(-3)
	case !here.trusts(there, l.name):
		l.failHandshake(-13)
	case !there.trusts(here, o.name):
		o.failHandshake(-13)
	default:
		l.logConnection("conn( Connecting -> Connected )")
		o.logConnection("conn( Connecting -> Connected )")
		return true
	}
	return false
}

func (l *drbdLink) failHandshake(errno int) {
	l.logConnection(fmt.Sprintf("Failed to initiate connection, err=%d", errno))
	l.drop(linkStandAlone)
}

func (l *drbdLink) logConnection(text string) {
	l.res.d.printk("%s %s: %s", l.res.name, l.name, text)
}

// trusts reports whether the trust store lists the peer's certificate, and whether that has the expected name.
func (d *DRBD) trusts(peer *DRBD, name string) bool {
	if d.tlshd.isAdministrators() || peer.tlshd.isAdministrators() {
		return d.tlshd.isAdministrators() == peer.tlshd.isAdministrators()
	}
	trusted, _ := d.m.readFile(d.tlsFile("tlshd-trust.pem"))
	presented, _ := peer.m.readFile(peer.tlsFile("tlshd-certificate.pem"))
	block, _ := pem.Decode(presented)
	if block == nil || !bytes.Contains(trusted, presented) {
		return false
	}
	c, err := x509.ParseCertificate(block.Bytes)
	return err == nil && slices.Contains(c.DNSNames, name)
}
