package handshake

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/mdlayher/genetlink"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// From linux/handshake.h.
const (
	commandAccept = 2
	commandDone   = 3

	acceptSocket       = 1
	acceptHandlerClass = 2
	acceptMessageType  = 3
	acceptAuthMode     = 5
	acceptCertificate  = 7
	acceptPeerName     = 8
	doneStatus         = 1
	doneSocket         = 2

	handlerClassTLS = 1
	typeServerHello = 2
	authModeX509    = 3
)

const (
	// handshakeTimeout is a last resort. DRBD shuts the socket down after its own timeout.
	handshakeTimeout = time.Minute
	// rejoinInterval bounds how long a reload of the kernel module, which ends the membership, goes unnoticed.
	rejoinInterval = 10 * time.Second
	// announcementBufferBytes holds the requests of a node whose thousands of connections return at once. The kernel
	// fails a request that it cannot announce, and DRBD then gives up the connection.
	announcementBufferBytes = 32 << 20
)

// ErrNoService means that the kernel cannot ask for handshakes.
var ErrNoService = errors.New("the kernel module handshake is not loaded")

// service is the address of the kernel's handshake service.
type service struct {
	family genetlink.Family
	// group is the multicast group in which the kernel announces requests.
	group uint32
}

func findService(c *genetlink.Conn) (service, error) {
	family, err := c.GetFamily("handshake")
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return service{}, fmt.Errorf("cannot query the kernel's handshake service: %w", err)
	}
	for _, group := range family.Groups {
		if group.Name == "tlshd" {
			return service{family: family, group: group.ID}, nil
		}
	}
	return service{}, ErrNoService
}

// daemon has two netlink sockets, so that announcements do not mix with responses.
type daemon struct {
	announcements, calls *genetlink.Conn
	credentials          *Credentials
	log                  *slog.Logger
}

// Serve performs the handshakes of this network namespace until ctx ends or netlink fails. It needs CAP_NET_ADMIN.
func Serve(ctx context.Context, credentials *Credentials, log *slog.Logger) (err error) {
	d := daemon{credentials: credentials, log: log}
	for _, conn := range []**genetlink.Conn{&d.announcements, &d.calls} {
		if *conn, err = genetlink.Dial(nil); err != nil {
			return fmt.Errorf("cannot open a netlink socket: %w", err)
		}
		defer (*conn).Close()
	}
	// Without that option, a socket that has overflowed drops all messages until it is empty.
	err = errors.Join(d.announcements.SetOption(netlink.NoENOBUFS, true),
		d.announcements.SetReadBuffer(announcementBufferBytes))
	if err != nil {
		return fmt.Errorf("cannot configure a netlink socket: %w", err)
	}
	announced, failed := make(chan struct{}, 1), make(chan error, 1)
	go func() { failed <- d.receiveAnnouncements(announced) }()
	for logged := ""; ; {
		state := "ready for handshakes"
		if err := d.acceptAll(); errors.Is(err, ErrNoService) {
			state = "waiting, because " + err.Error()
		} else if err != nil {
			return err
		}
		if state != logged {
			log.Info("handshake service", "state", state, "certificate", credentials.CertificatePath)
			logged = state
		}
		select {
		case <-announced:
		case <-time.After(rejoinInterval):
		case err := <-failed:
			return fmt.Errorf("cannot wait for the kernel's requests: %w", err)
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// receiveAnnouncements keeps the socket empty. An announcement says only that there is a request.
func (d daemon) receiveAnnouncements(announced chan<- struct{}) error {
	for {
		if _, _, err := d.announcements.Receive(); err != nil {
			return err
		}
		select {
		case announced <- struct{}{}:
		default:
		}
	}
}

// acceptAll starts the handshakes of all waiting requests. It sets no limit, because the kernel lets only a few wait,
// and DRBD spins until there is room.
func (d daemon) acceptAll() error {
	s, err := findService(d.calls)
	if err != nil {
		return err
	}
	if err := d.announcements.JoinGroup(s.group); err != nil {
		return fmt.Errorf("cannot subscribe to the kernel's requests: %w", err)
	}
	for {
		responses, err := d.call(s, commandAccept, 0, map[uint16]uint32{acceptHandlerClass: handlerClassTLS})
		switch {
		case errors.Is(err, unix.EAGAIN):
			return nil
		case errors.Is(err, unix.EPERM):
			return fmt.Errorf("accepting the kernel's requests needs CAP_NET_ADMIN: %w", err)
		case err != nil: // the kernel fails that one request, and announces the others
			d.log.Warn("cannot accept a request of the kernel", "error", err)
			return nil
		}
		for _, response := range responses {
			go d.handle(s, response.Data)
		}
	}
}

func (d daemon) handle(s service, accepted []byte) {
	fd, r, err := decodeRequest(accepted)
	if fd < 0 {
		d.log.Error("the kernel's request has no socket", "error", err)
		return
	}
	socket := kernelSocket{File: os.NewFile(uintptr(fd), "socket"), fd: fd}
	defer socket.Close()
	if err == nil {
		err = d.secure(socket, r)
	}
	if err != nil {
		d.log.Warn("the TLS handshake has failed", "peer", r.peerName, "error", err)
	}
	result := map[uint16]uint32{doneStatus: uint32(statusOf(err)), doneSocket: uint32(fd)}
	// The kernel may have canceled the request, for example after a timeout.
	if _, err := d.call(s, commandDone, netlink.Acknowledge, result); err != nil {
		d.log.Info("the kernel no longer waits for the handshake", "peer", r.peerName, "error", err)
	}
}

func (d daemon) secure(socket kernelSocket, r request) error {
	if err := socket.SetDeadline(time.Now().Add(handshakeTimeout)); err != nil {
		return err
	}
	keys, err := shake(socket, r, d.credentials)
	if err != nil {
		return err
	}
	return socket.encrypt(keys)
}

// decodeRequest returns the socket even if the request cannot be served, or -1.
func decodeRequest(data []byte) (fd int, r request, err error) {
	attributes, err := netlink.NewAttributeDecoder(data)
	if err != nil {
		return -1, r, err
	}
	fd = -1
	var isX509, hasKeyring bool
	for attributes.Next() {
		switch attributes.Type() {
		case acceptSocket:
			fd = int(attributes.Int32())
		case acceptMessageType:
			r.isServer = attributes.Uint32() == typeServerHello
		case acceptAuthMode:
			isX509 = attributes.Uint32() == authModeX509
		case acceptCertificate:
			hasKeyring = true
		case acceptPeerName:
			r.peerName = attributes.String()
		}
	}
	if !isX509 || hasKeyring {
		return fd, r, errors.New("anonymous sessions, pre-shared keys and kernel keyrings need the tlshd of ktls-utils")
	}
	return fd, r, attributes.Err()
}

func (d daemon) call(
	s service, command uint8, flags netlink.HeaderFlags, arguments map[uint16]uint32,
) ([]genetlink.Message, error) {
	attributes := netlink.NewAttributeEncoder()
	for kind, value := range arguments {
		attributes.Uint32(kind, value)
	}
	data, err := attributes.Encode()
	if err != nil {
		return nil, err
	}
	header := genetlink.Header{Command: command, Version: s.family.Version}
	return d.calls.Execute(genetlink.Message{Header: header, Data: data}, s.family.ID, netlink.Request|flags)
}
