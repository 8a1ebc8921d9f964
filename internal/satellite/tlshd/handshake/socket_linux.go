package handshake

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// From linux/tls.h.
const (
	optionTransmit = 1
	optionReceive  = 2
)

// kernelSocket is a TCP socket that the kernel has lent. Package net would change its flags and options.
type kernelSocket struct {
	// Conn is nil. A handshake only reads and writes.
	net.Conn
	fd       int
	deadline time.Time
}

func (s kernelSocket) Read(p []byte) (int, error) {
	n, err := s.whenReady(unix.POLLIN, func() (int, error) {
		n, _, err := unix.Recvfrom(s.fd, p, unix.MSG_DONTWAIT)
		return n, err
	})
	if n == 0 && err == nil && len(p) > 0 {
		return 0, io.EOF
	}
	return n, err
}

func (s kernelSocket) Write(p []byte) (sent int, err error) {
	for n := 0; sent < len(p) && err == nil; sent += n {
		n, err = s.whenReady(unix.POLLOUT, func() (int, error) {
			return unix.SendmsgN(s.fd, p[sent:], nil, nil, unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL)
		})
	}
	return sent, err
}

// whenReady repeats a transfer for as long as it would block.
func (s kernelSocket) whenReady(event int16, transfer func() (int, error)) (int, error) {
	for {
		left := time.Until(s.deadline)
		if left <= 0 {
			return 0, os.ErrDeadlineExceeded
		}
		n, err := transfer()
		if !errors.Is(err, unix.EAGAIN) && !errors.Is(err, unix.EINTR) {
			return max(n, 0), err
		}
		_, err = unix.Poll([]unix.PollFd{{Fd: int32(s.fd), Events: event}}, int(left.Milliseconds())+1)
		if err != nil && !errors.Is(err, unix.EINTR) {
			return 0, err
		}
	}
}

// encrypt makes the kernel continue the session.
func (s kernelSocket) encrypt(keys sessionKeys) error {
	if err := unix.SetsockoptString(s.fd, unix.SOL_TCP, unix.TCP_ULP, "tls"); err != nil {
		return fmt.Errorf("the kernel does not enable TLS on the socket: %w", err)
	}
	err := errors.Join(
		unix.SetsockoptString(s.fd, unix.SOL_TLS, optionTransmit, string(keys.transmit.cryptoInfo())),
		unix.SetsockoptString(s.fd, unix.SOL_TLS, optionReceive, string(keys.receive.cryptoInfo())))
	if err != nil {
		return fmt.Errorf("the kernel does not accept the keys: %w", err)
	}
	return nil
}

// statusOf returns the result of a handshake for the kernel. DRBD itself tries again after a timeout or a reset. It
// gives up after another error, which the satellite then reports and repeats.
func statusOf(err error) unix.Errno {
	isOneOf := func(targets ...error) (found bool) {
		for _, target := range targets {
			found = found || errors.Is(err, target)
		}
		return found
	}
	switch {
	case err == nil:
		return 0
	case isOneOf(os.ErrDeadlineExceeded, unix.ETIMEDOUT):
		return unix.ETIMEDOUT
	case isOneOf(io.EOF, io.ErrUnexpectedEOF, unix.ECONNRESET, unix.EPIPE, unix.ENOTCONN):
		return unix.ECONNRESET
	}
	return unix.EACCES
}
