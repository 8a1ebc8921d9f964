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

// TestOneHostLeavesRoom: a host that has all the connections that it may have gets another one
// only for one that has ended.
func TestOneHostLeavesRoom(t *testing.T) {
	plain, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	l := Limit(plain, slog.New(slog.NewTextHandler(&log, nil)))
	l.most = 2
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
		t.Error("a connection that was closed twice has made room for two")
	}
	if !strings.Contains(log.String(), "127.0.0.1/32") {
		t.Errorf("the log does not say who: %s", log.String())
	}
}

// TestLongHeadersEnd: somebody unknown cannot make the server hold more than a short header.
func TestLongHeadersEnd(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	srv := Server(http.NotFoundHandler(), time.Minute, slog.New(slog.DiscardHandler))
	defer srv.Close()
	go func() { _ = srv.Serve(l) }()
	for length, want := range map[int]int{headerBytes / 2: http.StatusNotFound, 2 * headerBytes: http.StatusRequestHeaderFieldsTooLarge} {
		r, err := http.Get(fmt.Sprintf("http://%s/?%s", l.Addr(), strings.Repeat("a", length)))
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		if r.StatusCode != want {
			t.Errorf("%d bytes are answered with %d, want %d", length, r.StatusCode, want)
		}
	}
}
