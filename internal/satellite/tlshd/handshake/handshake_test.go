package handshake

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/crypto/chacha20poly1305"

	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// cluster has the certificates of one CA, by host name. n1 trusts n2 and n3, but "revoked" is an old one of n2.
type cluster struct {
	certificates map[string]tls.Certificate
	n1           *Credentials
}

func newCluster(t *testing.T) cluster {
	ca, err := pki.NewAuthority(time.Now())
	check(t, err)
	c := cluster{certificates: map[string]tls.Certificate{}}
	hosts := map[string]string{"n1": "n1", "n2": "n2", "n3": "n3", "revoked": "n2", "address": "10.0.0.5"}
	for name, host := range hosts {
		key, err := pki.NewKey()
		check(t, err)
		public, err := x509.MarshalPKIXPublicKey(key.Public())
		check(t, err)
		der, err := ca.IssueReplication(host, public)
		check(t, err)
		c.certificates[name] = tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	}
	key, err := x509.MarshalPKCS8PrivateKey(c.certificates["n1"].PrivateKey)
	check(t, err)
	c.n1 = &Credentials{KeyPath: writePEM(t, "PRIVATE KEY", key),
		CertificatePath: writePEM(t, "CERTIFICATE", c.der("n1")),
		TrustPath:       writePEM(t, "CERTIFICATE", c.der("n1"), c.der("n2"), c.der("n3"))}
	return c
}

func (c cluster) der(name string) []byte { return c.certificates[name].Certificate[0] }

func writePEM(t *testing.T, kind string, blocks ...[]byte) (path string) {
	var text []byte
	for _, der := range blocks {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})...)
	}
	path = filepath.Join(t.TempDir(), "file.pem")
	check(t, os.WriteFile(path, text, 0o600))
	return path
}

// eagerConn sends the end of a client's handshake together with its first data, as a busy host receives them.
type eagerConn struct {
	net.Conn
	pending []byte
}

func (c *eagerConn) Write(p []byte) (int, error) {
	c.pending = append(c.pending, p...)
	return len(p), nil
}

func (c *eagerConn) Read(p []byte) (int, error) {
	if _, err := c.Conn.Write(c.pending); err != nil {
		return 0, err
	}
	c.pending = nil
	return c.Conn.Read(p)
}

// startPeer connects an ordinary TLS implementation, which sends "ping" and reports the four bytes that it receives.
func startPeer(t *testing.T, config *tls.Config, isClient bool) (conn net.Conn, received <-chan string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer listener.Close()
	conn, err = net.Dial("tcp", listener.Addr().String())
	check(t, err)
	t.Cleanup(func() { conn.Close() })
	other, err := listener.Accept()
	check(t, err)
	config.InsecureSkipVerify, config.ClientAuth, config.SessionTicketsDisabled = true, tls.RequestClientCert, !isClient
	config.ClientSessionCache = tls.NewLRUClientSessionCache(1) // asks for a ticket
	session := tls.Server(other, config)
	if isClient {
		session = tls.Client(&eagerConn{Conn: other}, config)
	}
	result := make(chan string, 1)
	go func() {
		defer other.Close()
		text := make([]byte, 4)
		_, _ = session.Write([]byte("ping"))
		_, _ = io.ReadFull(session, text)
		result <- string(text)
	}()
	return conn, result
}

// kernelCipher reads a key as the kernel does, and returns the nonce of the first record.
func kernelCipher(t *testing.T, k trafficKey) (aead cipher.AEAD, nonce []byte) {
	info := k.cryptoInfo()
	fields, isFirst := info[4:len(info)-8], bytes.HasSuffix(info, make([]byte, 8))
	if !bytes.HasPrefix(info, []byte{4, 3}) || !isFirst {
		t.Fatalf("the key has the wrong version or sequence number: %x", info)
	}
	if info[2] == 54 {
		aead, err := chacha20poly1305.New(fields[12:])
		check(t, err)
		return aead, fields[:12]
	}
	keyEnd := 8 + map[byte]int{51: 16, 52: 32}[info[2]]
	block, err := aes.NewCipher(fields[8:keyEnd])
	check(t, err)
	aead, err = cipher.NewGCM(block)
	check(t, err)
	return aead, append(bytes.Clone(fields[keyEnd:]), fields[:8]...)
}

func TestKernelCanContinueTheSession(t *testing.T) {
	c := newCluster(t)
	for _, isServer := range []bool{true, false} {
		conn, received := startPeer(t, &tls.Config{Certificates: []tls.Certificate{c.certificates["n2"]}}, isServer)
		keys, err := shake(conn, request{isServer: isServer, peerName: "n2"}, c.n1)
		check(t, err)
		header := []byte{23, 3, 3, 0, 21} // four bytes of data, their type and a tag
		aead, nonce := kernelCipher(t, keys.transmit)
		_, err = conn.Write(aead.Seal(bytes.Clone(header), nonce, []byte("pong\x17"), header))
		check(t, err)
		if got := <-received; got != "pong" {
			t.Errorf("server = %v: the peer has received %q", isServer, got)
		}
		record, err := io.ReadAll(conn)
		check(t, err)
		aead, nonce = kernelCipher(t, keys.receive)
		if got, err := aead.Open(nil, nonce, bytes.TrimPrefix(record, header), header); string(got) != "ping\x17" {
			t.Errorf("server = %v: the first record is %q, error %v", isServer, got, err)
		}
	}
}

func TestOnlyTheExpectedPeerIsAccepted(t *testing.T) {
	c, foreign := newCluster(t), newCluster(t)
	stolen := tls.Certificate{Certificate: c.certificates["n2"].Certificate,
		PrivateKey: c.certificates["n3"].PrivateKey}
	for name, peer := range map[string]struct {
		certificate tls.Certificate
		maxVersion  uint16
		want        string
	}{
		"another node":    {certificate: c.certificates["n3"], want: "valid for n3, not n2"},
		"revoked":         {certificate: c.certificates["revoked"], want: "unknown authority"},
		"another cluster": {certificate: foreign.certificates["n2"], want: "unknown authority"},
		"without the key": {certificate: stolen, want: "invalid signature"},
		"TLS 1.2":         {certificate: c.certificates["n2"], maxVersion: tls.VersionTLS12, want: "version"},
	} {
		for _, isServer := range []bool{true, false} {
			config := &tls.Config{Certificates: []tls.Certificate{peer.certificate}, MaxVersion: peer.maxVersion}
			conn, _ := startPeer(t, config, isServer)
			_, err := shake(conn, request{isServer: isServer, peerName: "n2"}, c.n1)
			if err == nil || !strings.Contains(err.Error(), peer.want) {
				t.Errorf("%s, server = %v: error = %v, want %q", name, isServer, err, peer.want)
			}
		}
	}
}

func TestClientWithoutACertificateIsRejected(t *testing.T) {
	conn, _ := startPeer(t, &tls.Config{}, true)
	_, err := shake(conn, request{isServer: true, peerName: "n2"}, newCluster(t).n1)
	if err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("error = %v", err)
	}
}

// TestMissingInputsFailClosed matters because the library skips the name check for an empty name, and trusts the
// system's CAs without a pool.
func TestMissingInputsFailClosed(t *testing.T) {
	c := newCluster(t)
	withTrust := func(path string) *Credentials {
		return &Credentials{CertificatePath: c.n1.CertificatePath, KeyPath: c.n1.KeyPath, TrustPath: path}
	}
	for name, input := range map[string]struct {
		files    *Credentials
		peerName string
	}{
		"no name":     {c.n1, ""},
		"no trust":    {withTrust(filepath.Join(t.TempDir(), "missing")), "n2"},
		"empty trust": {withTrust(writePEM(t, "CERTIFICATE")), "n2"},
	} {
		conn, _ := startPeer(t, &tls.Config{Certificates: []tls.Certificate{c.certificates["n2"]}}, true)
		_, err := shake(conn, request{isServer: true, peerName: input.peerName}, input.files)
		if err == nil || errors.Is(err, io.EOF) {
			t.Errorf("%s: error = %v", name, err)
		}
	}
}

func TestChangedTrustAppliesToTheNextHandshake(t *testing.T) {
	c := newCluster(t)
	accepts := func(name, host string) bool {
		conn, _ := startPeer(t, &tls.Config{Certificates: []tls.Certificate{c.certificates[name]}}, true)
		_, err := shake(conn, request{isServer: true, peerName: host}, c.n1)
		return err == nil
	}
	if !accepts("n2", "n2") {
		t.Fatal("n2 is rejected")
	}
	check(t, os.Rename(writePEM(t, "CERTIFICATE", c.der("address")), c.n1.TrustPath))
	if accepts("n2", "n2") {
		t.Error("n2 is still accepted")
	}
	if !accepts("address", "10.0.0.5") {
		t.Error("a new node whose host name looks like an address is rejected")
	}
}

func TestOwnCertificateMustHaveTheHostName(t *testing.T) {
	own := newCluster(t).n1
	check(t, own.Check("N1"))
	if err := own.Check("n1.example.com"); err == nil || !strings.Contains(err.Error(), "valid for n1,") {
		t.Errorf("error = %v", err)
	}
}
