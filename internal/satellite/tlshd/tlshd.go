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

// The files in the satellite's state directory.
const (
	keyFile         = "tlshd-key.pem"
	certificateFile = "tlshd-certificate.pem"
	// trustFile also has the key that the daemon uses. If its trust store is missing, tlshd trusts the system's CAs;
	// this way, it then has no key either.
	trustFile = "tlshd-trust.pem"
	// configFile is written last, and exists only if Holdfast's daemon should run.
	configFile = "tlshd.conf"
)

// Daemons is what the kernel knows about the handshake daemons of the node.
type Daemons struct {
	// Listening is the number of daemons that wait for the kernel's requests.
	Listening int
	// IsOursRunning is set if Holdfast's daemon has been started.
	IsOursRunning bool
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
	_, public, err := i.key(ctx)
	return public, err
}

// key returns the private key in PEM format, and the public key.
func (i *Installer) key(ctx context.Context) (private, public []byte, err error) {
	path := filepath.Join(i.dir, keyFile)
	private, err = i.host.ReadFile(ctx, path)
	if errors.Is(err, fs.ErrNotExist) {
		if private, err = newKey(); err == nil {
			err = i.host.WriteFile(ctx, hostio.File{Path: path, Data: private, Mode: 0o600})
		}
	}
	if err != nil {
		return nil, nil, fmt.Errorf("cannot provide the key %s: %w", path, err)
	}
	block, _ := pem.Decode(private)
	if block == nil {
		return nil, nil, fmt.Errorf("%s has no key", path)
	}
	key, err := x509.ParseECPrivateKey(block.Bytes)
	if err != nil {
		return nil, nil, fmt.Errorf("%s has no valid key: %w", path, err)
	}
	public, err = x509.MarshalPKIXPublicKey(key.Public())
	return private, public, err
}

func newKey() ([]byte, error) {
	key, err := pki.NewKey()
	if err != nil {
		return nil, err
	}
	der, err := x509.MarshalECPrivateKey(key)
	return pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: der}), err
}

// writeFiles brings the daemon's files up to date. tlshd reads the certificates for each handshake, so it needs no
// restart. isNew is set if the configuration has just been written.
func (i *Installer) writeFiles(ctx context.Context, want link.NodeTLS) (isNew bool, err error) {
	trust, public, err := i.key(ctx)
	if err != nil {
		return false, err
	}
	for _, der := range want.Trusted {
		trust = append(trust, certificatePEM(der)...)
	}
	trustPath, certificatePath := filepath.Join(i.dir, trustFile), filepath.Join(i.dir, certificateFile)
	if _, err := i.update(ctx, trustPath, trust, 0o600); err != nil {
		return false, err
	}
	c, err := x509.ParseCertificate(want.Certificate)
	if err != nil || !bytes.Equal(c.RawSubjectPublicKeyInfo, public) {
		return false, errNoCertificate
	}
	if _, err := i.update(ctx, certificatePath, certificatePEM(want.Certificate), 0o644); err != nil {
		return false, err
	}
	return i.update(ctx, filepath.Join(i.dir, configFile), configText(trustPath, certificatePath, trustPath), 0o644)
}

var errNoCertificate = errors.New("the controller has issued no certificate for the node's key")

func (i *Installer) update(ctx context.Context, path string, data []byte, mode uint32) (isChanged bool, err error) {
	if old, err := i.host.ReadFile(ctx, path); err == nil && bytes.Equal(old, data) {
		return false, nil
	}
	if err := i.host.WriteFile(ctx, hostio.File{Path: path, Data: data, Mode: mode}); err != nil {
		return false, fmt.Errorf("cannot write %s: %w", path, err)
	}
	return true, nil
}

func certificatePEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// configText returns the daemon's configuration. Each node is both client and server.
func configText(trust, certificate, key string) (text []byte) {
	for _, role := range []string{"client", "server"} {
		text = fmt.Appendf(text, "[authenticate.%s]\nx509.truststore=%s\nx509.certificate=%s\nx509.private_key=%s\n",
			role, trust, certificate, key)
	}
	return text
}
