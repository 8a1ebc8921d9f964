package rest

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// write sends an answer and tells how much of it was in memory. A client that is gone needs
// no answer.
func (s *Server) write(w http.ResponseWriter, status int, body any) int {
	if list, ok := body.(routes.Stream); ok {
		return s.sendList(w, status, list)
	}
	if v := reflect.ValueOf(body); v.Kind() == reflect.Slice && v.Len() > fewElements {
		return s.sendList(w, status, elements(v)) + v.Len()*elementBytes
	}
	data, err := json.Marshal(body)
	if err != nil {
		s.cfg.Log.Error("encode an answer", "err", err)
		http.Error(w, `[{"ret_code":-4611686018427386906,"message":"The answer could not be encoded."}]`, http.StatusInternalServerError)
		return 0
	}
	h := w.Header()
	h.Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = send(w, append(data, '\n'))
	return len(data)
}

// answer writes the entries of a mutating call.
func (s *Server) answer(w http.ResponseWriter, success int, mask v1.Code, rcs []v1.ApiCallRc) {
	status := success
	if i := slices.IndexFunc(rcs, func(rc v1.ApiCallRc) bool { return rc.RetCode.IsError() }); i >= 0 {
		status = apierror.StatusOf(rcs[i].RetCode)
	}
	s.write(w, status, s.stamped(mask, rcs))
}

// stamped completes entries with the time, and with what call they are about.
func (s *Server) stamped(mask v1.Code, rcs []v1.ApiCallRc) []v1.ApiCallRc {
	now := s.cfg.Now().UTC()
	for i := range rcs {
		rcs[i].RetCode = masked(rcs[i].RetCode, mask)
		if rcs[i].CreatedAt == nil {
			rcs[i].CreatedAt = &now
		}
	}
	if rcs == nil {
		return []v1.ApiCallRc{}
	}
	return rcs
}

func masked(c, mask v1.Code) v1.Code {
	if c == v1.UnknownAPICall || c == v1.APICallParseError || c == v1.APICallAuthRequest {
		return c
	}
	return c.With(mask&v1.MaskBitsOp, mask&v1.MaskBitsObj)
}

// fail writes an error. What is no fault is unexpected: it becomes an error report.
func (s *Server) fail(w http.ResponseWriter, r *http.Request, err error, mask v1.Code) {
	if r.Context().Err() != nil && errors.Is(err, r.Context().Err()) {
		// The client has gone; nobody reads an answer, and nothing is wrong here.
		return
	}
	status := http.StatusInternalServerError
	if f, ok := apierror.As(err); ok {
		status = f.HTTPStatus()
	}
	if status == http.StatusUnauthorized {
		s.cfg.Door.Challenge(w.Header(), r)
	}
	s.write(w, status, []v1.ApiCallRc{s.entry(r, err, mask)})
}

// entry is an error as an entry of an answer.
func (s *Server) entry(r *http.Request, err error, mask v1.Code) v1.ApiCallRc {
	var rc v1.ApiCallRc
	if f, ok := apierror.As(err); ok {
		rc = f.RC()
	} else {
		rc = s.reported(r, err)
	}
	rc.RetCode = masked(rc.RetCode, mask)
	now := s.cfg.Now().UTC()
	rc.CreatedAt = &now
	return rc
}

func (s *Server) reported(r *http.Request, err error) v1.ApiCallRc {
	stack := ""
	if p, ok := errors.AsType[*engine.PanicError](err); ok {
		stack = p.Stack
	}
	id := s.cfg.Reports.Add(r.Method+" "+r.URL.Path, r.RemoteAddr, err, stack)
	s.cfg.Log.Error("call failed unexpectedly", "op", r.Method+" "+r.URL.Path, "err", err, "report", id)
	return v1.ApiCallRc{RetCode: v1.FailUnknownError, Message: "An unexpected error happened; nothing is known to be changed.",
		Cause: err.Error(), Correction: "See the error report, and tell the developers.", ErrorReportIDs: []string{id}}
}

// recorder remembers the status for metrics.
type recorder struct {
	http.ResponseWriter
	status int
}

func (r *recorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// minCompress is the size from which an answer is worth compressing.
const minCompress = 1000

// zipper compresses an answer that is large enough, in one piece.
type zipper struct {
	http.ResponseWriter
	status int
	zip    *gzip.Writer
	idle   *sync.Pool
	plain  bool
}

func (s *Server) compress(w http.ResponseWriter, r *http.Request) (http.ResponseWriter, func()) {
	if !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") || strings.HasPrefix(r.URL.Path, "/v1/events") || r.URL.Path == gatewayPath+"/events" ||
		strings.HasSuffix(r.URL.Path, "/download") { // what is downloaded is compressed already
		return w, func() {}
	}
	z := &zipper{ResponseWriter: w, idle: &s.idleZips}
	return z, func() {
		switch {
		case z.zip != nil:
			_ = z.zip.Close()
			s.idleZips.Put(z.zip)
		case z.status != 0 && !z.plain:
			// There was no body to begin with.
			w.WriteHeader(z.status)
		}
	}
}

func (z *zipper) WriteHeader(status int) { z.status = status }

// Unwrap lets a deadline reach the connection.
func (z *zipper) Unwrap() http.ResponseWriter { return z.ResponseWriter }

func (z *zipper) Write(p []byte) (int, error) {
	if z.zip == nil && !z.plain {
		z.begin(len(p))
	}
	if z.zip != nil {
		return z.zip.Write(p)
	}
	return z.ResponseWriter.Write(p)
}

func (z *zipper) begin(first int) {
	h := z.Header()
	if first >= minCompress && h.Get("Content-Encoding") == "" {
		h.Set("Content-Encoding", "gzip")
		h.Del("Content-Length")
		h.Add("Vary", "Accept-Encoding")
		if z.zip, _ = z.idle.Get().(*gzip.Writer); z.zip == nil {
			// Speed counts more than size on a cluster's own network.
			z.zip, _ = gzip.NewWriterLevel(nil, gzip.BestSpeed)
		}
		z.zip.Reset(z.ResponseWriter)
	} else {
		z.plain = true
	}
	if z.status != 0 {
		z.ResponseWriter.WriteHeader(z.status)
	}
}
