package notifier

import (
	"crypto/tls"
	"io"
	"net"
	"net/http/httptest"
	"net/textproto"
	"net/url"
	"strings"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// serveRelay serves one client with STARTTLS and an untrusted certificate, and returns what it sent with TLS.
func serveRelay(l net.Listener) string {
	certificates := httptest.NewTLSServer(nil)
	defer certificates.Close()
	conn, err := l.Accept()
	if err != nil {
		return ""
	}
	defer conn.Close()
	plain := textproto.NewConn(conn)
	for _, response := range []string{"220 relay", "250-relay\r\n250 STARTTLS"} {
		_ = plain.PrintfLine("%s", response)
		_, _ = plain.ReadLine()
	}
	_ = plain.PrintfLine("220 go ahead")
	encrypted := tls.Server(conn, certificates.TLS)
	_, _ = io.WriteString(encrypted, "250 \n250 \n250 \n354 \n250 \n221 \n")
	text, _ := io.ReadAll(encrypted)
	return string(text)
}

func TestLocalRelayWithSelfSignedCertificate(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	received := make(chan string, 1)
	go func() { received <- serveRelay(l) }()
	err = sendMail(t.Context(), &url.URL{Scheme: "smtp", Host: l.Addr().String()},
		v1.NotificationReceiver{From: "a@example.com", To: []string{"b@example.com"}}, v1.Notification{Title: "Test"})
	if text := <-received; err != nil || !strings.Contains(text, "Subject: ") {
		t.Errorf("the relay got %q; error: %v", text, err)
	}
}

func TestOtherRelaysAreVerified(t *testing.T) {
	for _, tt := range []struct {
		host, address string
		want          bool
	}{
		{"localhost", "127.0.0.1", true},
		{"::1", "::1", true},
		{"localhost", "192.0.2.1", false},
		{"mail.example.com", "127.0.0.1", false},
		{"192.0.2.1", "192.0.2.1", false},
	} {
		if got := isLocalRelay(tt.host, &net.TCPAddr{IP: net.ParseIP(tt.address)}); got != tt.want {
			t.Errorf("%s at %s is local: %t", tt.host, tt.address, got)
		}
	}
}
