package handshake

import (
	"encoding/binary"
	"io"
	"net"
)

// recordHeaderBytes is the size of the header of a TLS record, which ends with its length (RFC 8446, 5.1).
const recordHeaderBytes = 5

// recordConn never reads beyond the end of the current TLS record. crypto/tls reads ahead, but the records that follow
// the handshake belong to the kernel.
type recordConn struct {
	net.Conn
	// header is the part of the record's header that has not been returned yet.
	header []byte
	// bodyBytes is the number of bytes of the record that are still in the socket.
	bodyBytes int
}

func (c *recordConn) Read(p []byte) (n int, err error) {
	if len(c.header) == 0 && c.bodyBytes == 0 {
		header := make([]byte, recordHeaderBytes)
		if _, err := io.ReadFull(c.Conn, header); err != nil {
			return 0, err
		}
		c.header, c.bodyBytes = header, int(binary.BigEndian.Uint16(header[3:]))
	}
	if len(c.header) > 0 {
		n = copy(p, c.header)
		c.header = c.header[n:]
		return n, nil
	}
	n, err = c.Conn.Read(p[:min(len(p), c.bodyBytes)])
	c.bodyBytes -= n
	return n, err
}
