package tlshd

import (
	"encoding/binary"
	"errors"
	"fmt"
	"syscall"

	"golang.org/x/sys/unix"
)

// From the kernel's netlink_diag.h.
const (
	diagRequestBytes = 20
	diagMessageBytes = 28
	diagInodeOffset  = 16
	diagShowGroups   = 2
	diagAttrGroups   = 1
)

var errNoService = errors.New("the kernel module handshake is not loaded")

// countListeners counts the sockets that receive the kernel's requests for handshakes. Unlike the list of processes,
// that includes daemons in other containers, and none of another network namespace.
func countListeners() (int, error) {
	group, err := handshakeGroup()
	if err != nil {
		return 0, err
	}
	request := make([]byte, diagRequestBytes)
	request[0], request[1] = unix.AF_NETLINK, unix.NETLINK_GENERIC
	binary.NativeEndian.PutUint32(request[8:], diagShowGroups)
	sockets, err := ask(unix.NETLINK_SOCK_DIAG, unix.SOCK_DIAG_BY_FAMILY, unix.NLM_F_DUMP, request)
	if err != nil {
		return 0, fmt.Errorf("cannot list the netlink sockets: %w", err)
	}
	// The kernel lists a socket that has joined a group twice.
	bit, inodes := int(group-1), map[uint32]bool{}
	for _, s := range sockets {
		groups := attributes(s, diagMessageBytes)[diagAttrGroups]
		if bit/8 < len(groups) && groups[bit/8]&(1<<(bit%8)) != 0 { // amd64 and arm64 are little-endian
			inodes[binary.NativeEndian.Uint32(s[diagInodeOffset:])] = true
		}
	}
	return len(inodes), nil
}

// handshakeGroup returns the number of the multicast group to which the kernel sends its requests.
func handshakeGroup() (uint32, error) {
	const name = "handshake\x00"
	request := []byte{unix.CTRL_CMD_GETFAMILY, 1, 0, 0}
	request = binary.NativeEndian.AppendUint16(request, uint16(unix.SizeofNlAttr+len(name)))
	request = binary.NativeEndian.AppendUint16(request, unix.CTRL_ATTR_FAMILY_NAME)
	families, err := ask(unix.NETLINK_GENERIC, unix.GENL_ID_CTRL, unix.NLM_F_ACK, append(request, name+"\x00\x00"...))
	if err != nil && !errors.Is(err, unix.ENOENT) {
		return 0, fmt.Errorf("cannot query the kernel's handshake service: %w", err)
	}
	for _, family := range families {
		for _, nested := range attributes(attributes(family, unix.GENL_HDRLEN)[unix.CTRL_ATTR_MCAST_GROUPS], 0) {
			group := attributes(nested, 0)
			id := group[unix.CTRL_ATTR_MCAST_GRP_ID]
			if string(group[unix.CTRL_ATTR_MCAST_GRP_NAME]) == "tlshd\x00" && len(id) == 4 {
				return binary.NativeEndian.Uint32(id), nil
			}
		}
	}
	return 0, errNoService
}

// ask sends one request to the kernel, and returns the payloads of the responses.
func ask(protocol int, kind, flags uint16, payload []byte) (responses [][]byte, err error) {
	fd, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC, protocol)
	if err != nil {
		return nil, err
	}
	defer unix.Close(fd)
	header := unix.NlMsghdr{Len: uint32(unix.SizeofNlMsghdr + len(payload)), Type: kind,
		Flags: unix.NLM_F_REQUEST | flags}
	request, _ := binary.Append(nil, binary.NativeEndian, header) // it has a fixed size
	if _, err := unix.Write(fd, append(request, payload...)); err != nil {
		return nil, err
	}
	for {
		buf := make([]byte, 32<<10)
		n, err := unix.Read(fd, buf)
		if err != nil {
			return nil, err
		}
		messages, err := syscall.ParseNetlinkMessage(buf[:n])
		if err != nil {
			return nil, err
		}
		for _, m := range messages {
			if m.Header.Type != unix.NLMSG_DONE && m.Header.Type != unix.NLMSG_ERROR {
				responses = append(responses, m.Data)
				continue
			}
			if len(m.Data) >= 4 && binary.NativeEndian.Uint32(m.Data) != 0 {
				return nil, syscall.Errno(-int32(binary.NativeEndian.Uint32(m.Data)))
			}
			return responses, nil
		}
	}
}

// attributes returns, by type, the attributes that follow a header of the given size.
func attributes(data []byte, headerBytes int) map[uint16][]byte {
	out := map[uint16][]byte{}
	for at := headerBytes; at+unix.SizeofNlAttr <= len(data); {
		size := int(binary.NativeEndian.Uint16(data[at:]))
		if size < unix.SizeofNlAttr || at+size > len(data) {
			break
		}
		out[binary.NativeEndian.Uint16(data[at+2:])&^unix.NLA_F_NESTED] = data[at+unix.SizeofNlAttr : at+size]
		at += (size + unix.NLA_ALIGNTO - 1) &^ (unix.NLA_ALIGNTO - 1)
	}
	return out
}
