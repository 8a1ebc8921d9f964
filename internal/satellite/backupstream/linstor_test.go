package backupstream

import (
	"io"
	"net"
	"strconv"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
)

func TestOnlyAllowedNetworksCanSend(t *testing.T) {
	l, err := Listen([]string{"volume"}, []link.PortRange{{Min: 20000, Max: 29999}}, []string{"127.0.0.2/32"})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, from := range []string{"127.0.0.3", "127.0.0.2"} {
		dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		c, err := dialer.DialContext(t.Context(), "tcp", "127.0.0.1:"+strconv.Itoa(l.Ports()["volume"]))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(c, "from "+from); err != nil {
			t.Fatal(err)
		}
		c.Close()
	}
	stream, err := l.Open(t.Context(), "volume", 0)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Close()
	if got, err := io.ReadAll(stream); string(got) != "from 127.0.0.2" {
		t.Errorf("received %q, %v", got, err)
	}
}
