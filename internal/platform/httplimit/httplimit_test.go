package httplimit

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestConnectionLimitPerHost checks that a host at the limit can connect again only after one of its
// connections is closed.
func TestConnectionLimitPerHost(t *testing.T) {
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	l := Limit(plain, slog.New(slog.NewTextHandler(&log, nil)))
	l.limit = 2
	defer l.Close()
	accepted := make(chan net.Conn)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				close(accepted)
				return
			}
			accepted <- c
		}
	}()
	dial := func() net.Conn {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		return c
	}
	dial()
	first := <-accepted
	dial()
	<-accepted
	if _, err := dial().Read(make([]byte, 1)); err == nil {
		t.Error("the third connection was served")
	}
	first.Close()
	first.Close() // counts once
	dial()
	<-accepted
	if _, err := dial().Read(make([]byte, 1)); err == nil {
		t.Error("closing a connection twice freed two slots")
	}
	if !strings.Contains(log.String(), "127.0.0.1/32") {
		t.Errorf("the log does not name the host: %s", log.String())
	}
}

// TestLongHeadersAreRejected checks that an unauthenticated client cannot make the server buffer a large
// header.
func TestLongHeadersAreRejected(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	srv, limited := NewServer(l, http.NotFoundHandler(), time.Minute, slog.New(slog.DiscardHandler))
	defer srv.Close()
	go func() { _ = srv.Serve(limited) }()
	for length, want := range map[int]int{
		maxHeaderBytes / 2: http.StatusNotFound,
		2 * maxHeaderBytes: http.StatusRequestHeaderFieldsTooLarge,
	} {
		r, err := http.Get(fmt.Sprintf("http://%s/?%s", l.Addr(), strings.Repeat("a", length)))
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		if r.StatusCode != want {
			t.Errorf("%d bytes: got status %d, want %d", length, r.StatusCode, want)
		}
	}
}
