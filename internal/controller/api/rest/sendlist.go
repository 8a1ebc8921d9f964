package rest

import (
	"bytes"
	"encoding/json"
	"iter"
	"net/http"
	"reflect"
)

const (
	// maxBufferedElements is the length of the longest list that is written in one piece.
	maxBufferedElements = 100
	// elementBytes is the approximate memory used by an element that was rendered before the list is sent.
	elementBytes = 1 << 10
)

// streamOf returns the elements of a fully rendered list as a stream.
func streamOf(list reflect.Value) iter.Seq[any] {
	return func(yield func(any) bool) {
		for i := range list.Len() {
			if !yield(list.Index(i).Interface()) {
				return
			}
		}
	}
}

// sendList streams a list in chunks and returns the size of the largest chunk. If an element cannot be
// encoded, it aborts the connection so that a partial list is not mistaken for a complete list.
func (s *Server) sendList(w http.ResponseWriter, status int, list iter.Seq[any]) int {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	var buf bytes.Buffer
	enc := json.NewEncoder(&buf)
	buf.WriteByte('[')
	peak, first := 0, true
	for e := range list {
		if !first {
			buf.WriteByte(',')
		}
		first = false
		if err := enc.Encode(e); err != nil {
			s.cfg.Log.Error("cannot encode a response", "err", err)
			panic(http.ErrAbortHandler)
		}
		buf.Truncate(buf.Len() - 1) // remove the encoder's newline
		if buf.Len() >= chunkBytes {
			peak = max(peak, buf.Len())
			if !flushBuffer(w, &buf) {
				return peak
			}
		}
	}
	buf.WriteString("]\n")
	peak = max(peak, buf.Len())
	flushBuffer(w, &buf)
	return peak
}

// flushBuffer sends and resets the buffer. It returns false if the write fails.
func flushBuffer(w http.ResponseWriter, buf *bytes.Buffer) bool {
	err := send(w, buf.Bytes())
	buf.Reset()
	return err == nil
}
