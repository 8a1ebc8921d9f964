package handshake

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

// From linux/tls.h.
const (
	optionTransmit = 1
	optionReceive  = 2
)

// kernelSocket is a non-blocking TCP socket that the kernel has lent. Package net would change its options.
type kernelSocket struct {
	*os.File
	fd int
}

func (kernelSocket) LocalAddr() net.Addr  { return &net.TCPAddr{} }
func (kernelSocket) RemoteAddr() net.Addr { return &net.TCPAddr{} }

// encrypt makes the kernel continue the session.
func (s kernelSocket) encrypt(keys sessionKeys) error {
	if err := unix.SetsockoptString(s.fd, unix.SOL_TCP, unix.TCP_ULP, "tls"); err != nil {
		return fmt.Errorf("the kernel does not enable TLS on the socket: %w", err)
	}
	err := errors.Join(
		unix.SetsockoptString(s.fd, unix.SOL_TLS, optionTransmit, string(keys.transmit.cryptoInfo())),
		unix.SetsockoptString(s.fd, unix.SOL_TLS, optionReceive, string(keys.receive.cryptoInfo())))
	if err != nil {
		return fmt.Errorf("the kernel does not accept the keys; it needs AES-GCM, and ChaCha20-Poly1305 if the CPU "+
			"of either node has no AES instructions: %w", err)
	}
	return nil
}

// statusOf returns the result of a handshake for the kernel. DRBD itself tries again after a timeout or a reset. It
// gives up after another error, which the satellite then reports and repeats.
func statusOf(err error) unix.Errno {
	transient := []error{io.EOF, io.ErrUnexpectedEOF, unix.ECONNRESET, unix.EPIPE, unix.ENOTCONN, unix.EHOSTUNREACH,
		unix.ENETUNREACH, unix.ENOMEM, unix.EMFILE, unix.ENFILE}
	_, isNotTLS := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case err == nil:
		return 0
	case errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, unix.ETIMEDOUT):
		return unix.ETIMEDOUT
	case isNotTLS || slices.ContainsFunc(transient, func(target error) bool { return errors.Is(err, target) }):
		return unix.ECONNRESET
	}
	return unix.EACCES
}
