package handshake

import (
	"encoding/binary"
	"fmt"

	"github.com/mdlayher/genetlink"
	"github.com/mdlayher/netlink"
	"golang.org/x/sys/unix"
)

// From linux/netlink_diag.h.
const (
	diagRequestBytes = 20
	diagMessageBytes = 28
	diagInodeOffset  = 16
	diagShowGroups   = 2
	diagAttrGroups   = 1
)

// CountListeners counts the sockets that receive the kernel's requests for handshakes. Unlike the list of processes,
// that includes daemons in other containers, and none of another network namespace. The error can be ErrNoService.
func CountListeners() (int, error) {
	conn, err := genetlink.Dial(nil)
	if err != nil {
		return 0, fmt.Errorf("cannot open a netlink socket: %w", err)
	}
	defer conn.Close()
	s, err := findService(conn)
	if err != nil {
		return 0, err
	}
	sockets, err := listSockets()
	if err != nil {
		return 0, fmt.Errorf("cannot list the netlink sockets: %w", err)
	}
	// The kernel lists a socket that has joined a group twice.
	inodes := map[uint32]bool{}
	for _, socket := range sockets {
		if len(socket.Data) > diagMessageBytes && isMember(socket.Data[diagMessageBytes:], s.group) {
			inodes[binary.NativeEndian.Uint32(socket.Data[diagInodeOffset:])] = true
		}
	}
	return len(inodes), nil
}

func listSockets() ([]netlink.Message, error) {
	conn, err := netlink.Dial(unix.NETLINK_SOCK_DIAG, nil)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	request := make([]byte, diagRequestBytes)
	request[0], request[1] = unix.AF_NETLINK, unix.NETLINK_GENERIC
	binary.NativeEndian.PutUint32(request[8:], diagShowGroups)
	header := netlink.Header{Type: unix.SOCK_DIAG_BY_FAMILY, Flags: netlink.Request | netlink.Dump}
	return conn.Execute(netlink.Message{Header: header, Data: request})
}

func isMember(socketAttributes []byte, group uint32) bool {
	attributes, _ := netlink.UnmarshalAttributes(socketAttributes)
	bit := int(group - 1)
	for _, a := range attributes {
		if a.Type == diagAttrGroups && bit/8 < len(a.Data) {
			return a.Data[bit/8]&(1<<(bit%8)) != 0 // amd64 and arm64 are little-endian
		}
	}
	return false
}
