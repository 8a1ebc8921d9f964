// Package tlshd provides the daemon that performs the TLS handshakes of the kernel's DRBD connections. The satellite
// writes its files and has it started. It is not a child of the satellite, so that nodes can reconnect without one.
//
// Invariants: the private key never leaves the node. A network namespace has room for one daemon, so one that an
// administrator has configured is never replaced, and none is started next to it.
package tlshd

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
)

// Command is the subcommand of holdfast-satellite that is the daemon. A service manager runs and restarts it.
const Command = "tlshd"

// The files in the satellite's state directory.
const (
	keyFile   = "tlshd-key.pem"
	trustFile = "tlshd-trust.pem"
	// certificateFile is written last, and exists only if Holdfast's daemon should run.
	certificateFile = "tlshd-certificate.pem"
)

// Daemons is what the kernel knows about the handshake daemons of the node.
type Daemons struct {
	// Listening is the number of daemons that wait for the kernel's requests.
	Listening int
	// IsOursRunning is set if Holdfast's daemon has been started with the cluster's certificates.
	IsOursRunning bool
	// HasOwnCertificates is set if it has been started with the user's certificates.
	HasOwnCertificates bool
}

// Installer maintains the daemon of a node.
type Installer struct {
	host  hostio.Host
	dir   string
	probe func() (Daemons, error)
	// busy serializes the changes of files.
	busy chan struct{}
}

// New returns an Installer for a satellite's state directory.
func New(host hostio.Host, dir string, probe func() (Daemons, error)) *Installer {
	return &Installer{host: host, dir: dir, probe: probe, busy: make(chan struct{}, 1)}
}

func (i *Installer) lock() (unlock func()) {
	i.busy <- struct{}{}
	return func() { <-i.busy }
}

// PublicKey returns the node's public key in PKIX format. The first call generates the key.
func (i *Installer) PublicKey(ctx context.Context) ([]byte, error) {
	defer i.lock()()
	return i.publicKey(ctx)
}

func (i *Installer) publicKey(ctx context.Context) ([]byte, error) {
	path := filepath.Join(i.dir, keyFile)
	private, err := i.host.ReadFile(ctx, path)
	if errors.Is(err, fs.ErrNotExist) {
		if private, err = newKey(); err == nil {
			err = i.host.WriteFile(ctx, hostio.File{Path: path, Data: private, Mode: 0o600})
		}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot provide the key %s: %w", path, err)
	}
	block, _ := pem.Decode(private)
	if block == nil {
		return nil, fmt.Errorf("%s has no key", path)
	}
	key, err := x509.ParseECPrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("%s has no valid key: %w", path, err)
	}
	return x509.MarshalPKIXPublicKey(key.Public())
}

func newKey() ([]byte, error) {
	key, err := pki.NewKey()
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
}

// writeFiles brings the daemon's files up to date. It reads them for each handshake, so it needs no restart. isNew is
// set if the certificate has just been written.
func (i *Installer) writeFiles(ctx context.Context, want link.NodeTLS) (isNew bool, err error) {
	public, err := i.publicKey(ctx)
	if err != nil {
		return false, err
	}
	var trust []byte
	for _, der := range want.Trusted {
		trust = append(trust, certificatePEM(der)...)
	}
	if _, err := i.update(ctx, trustFile, trust); err != nil {
		return false, err
	}
	c, err := x509.ParseCertificate(want.Certificate)
	if err != nil || !bytes.Equal(c.RawSubjectPublicKeyInfo, public) {
		return false, errNoCertificate
	}
	return i.update(ctx, certificateFile, certificatePEM(want.Certificate))
}

var errNoCertificate = errors.New("the controller has issued no certificate for the node's key")

func (i *Installer) update(ctx context.Context, name string, data []byte) (isChanged bool, err error) {
	path := filepath.Join(i.dir, name)
	if old, err := i.host.ReadFile(ctx, path); err == nil && bytes.Equal(old, data) {
		return false, nil
	}
	if err := i.host.WriteFile(ctx, hostio.File{Path: path, Data: data, Mode: 0o644}); err != nil {
		return false, fmt.Errorf("cannot write %s: %w", path, err)
	}
	return true, nil
}

func certificatePEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}
