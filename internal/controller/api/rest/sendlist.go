package rest

import (
	"bytes"
	"encoding/json"
	"net/http"
	"reflect"

	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
)

const (
	// fewElements are written at once.
	fewElements = 100
	// elementBytes is about what an element takes that was rendered before the list is sent.
	elementBytes = 1 << 10
)

// elements gives the elements of a list that was rendered as a whole.
func elements(list reflect.Value) routes.Stream {
	return func(yield func(any) bool) {
		for i := range list.Len() {
			if !yield(list.Index(i).Interface()) {
				return
			}
		}
	}
}

// sendList sends a list piece by piece, and tells how much of it was in memory at a time. An
// element that cannot be encoded ends the connection: half a list must not look like one.
func (s *Server) sendList(w http.ResponseWriter, status int, list routes.Stream) int {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	buf.WriteByte('[')
	most, first := 0, true
	for e := range list {
		if !first {
			buf.WriteByte(',')
		}
		first = false
		if err := enc.Encode(e); err != nil {
			s.cfg.Log.Error("encode an answer", "err", err)
			panic(http.ErrAbortHandler)
		}
		buf.Truncate(buf.Len() - 1) // the encoder ends each line
		if buf.Len() >= piece {
			most = max(most, buf.Len())
			if !pass(w, &buf) {
				return most
			}
		}
	}
	buf.WriteString("]\n")
	most = max(most, buf.Len())
	pass(w, &buf)
	return most
}

// pass sends what has come together; it is false when the client does not take it.
func pass(w http.ResponseWriter, buf *bytes.Buffer) bool {
	err := send(w, buf.Bytes())
	buf.Reset()
	return err == nil
}
