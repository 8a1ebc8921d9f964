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

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/audit"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// write sends a JSON response and returns the number of bytes that it held in memory. Write errors are
// ignored, because they mean that the client has disconnected.
func (s *Server) write(w http.ResponseWriter, status int, body any) int {
	if list, ok := body.(route.List); ok {
		return s.sendList(w, status, list.All)
	}
	if v := reflect.ValueOf(body); v.Kind() == reflect.Slice && v.Len() > maxBufferedElements {
		return s.sendList(w, status, streamOf(v)) + v.Len()*elementBytes
	}
	data, err := json.Marshal(body)
	if err != nil {
		s.cfg.Log.Error("cannot encode a response", "err", err)
		http.Error(w, `[{"ret_code":-4611686018427386906,"message":"Cannot encode the response."}]`,
			http.StatusInternalServerError)
		return 0
	}
	h := w.Header()
	h.Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = send(w, append(data, '\n'))
	return len(data)
}

// statusOf returns the HTTP status of the first error, or success if there is none.
func statusOf(success int, rcs []v1.ApiCallRc) int {
	if i := slices.IndexFunc(rcs, func(rc v1.ApiCallRc) bool { return rc.RetCode.IsError() }); i >= 0 {
		return apierror.StatusOf(rcs[i].RetCode)
	}
	return success
}

// completeRCs adds the current time and the operation and object bits of mask to each entry.
func (s *Server) completeRCs(mask v1.Code, rcs []v1.ApiCallRc) []v1.ApiCallRc {
	now := s.cfg.Now().UTC()
	for i := range rcs {
		rcs[i].RetCode = applyMask(rcs[i].RetCode, mask)
		if rcs[i].CreatedAt == nil {
			rcs[i].CreatedAt = &now
		}
	}
	if rcs == nil {
		return []v1.ApiCallRc{}
	}
	return rcs
}

func applyMask(c, mask v1.Code) v1.Code {
	if c == v1.UnknownAPICall || c == v1.APICallParseError || c == v1.APICallAuthRequired {
		return c
	}
	return c.With(mask&v1.MaskBitsOp, mask&v1.MaskBitsObj)
}

// fail writes an error response. Any error other than an *apierror.Error is unexpected and creates an error
// report.
func (s *Server) fail(w http.ResponseWriter, r *http.Request, err error, mask v1.Code) {
	err = withRevocationCause(r, err)
	if r.Context().Err() != nil && errors.Is(err, r.Context().Err()) {
		// The client has disconnected. That is not a server error, and no response is needed.
		return
	}
	status := http.StatusInternalServerError
	if f, ok := apierror.As(err); ok {
		status = f.HTTPStatus()
	}
	if status == http.StatusUnauthorized {
		s.cfg.Authenticator.Challenge(w.Header(), r)
	}
	s.write(w, status, errorBody(r, s.errorRC(r, err, mask)))
}

// errorBody returns the body of an error response. Clients expect a list, but for a clone LINSTOR returns the same
// object as on success. python-linstor depends on that, whereas golinstor would lose the message.
func errorBody(r *http.Request, rcs ...v1.ApiCallRc) any {
	agent, _, _ := strings.Cut(r.UserAgent(), "/")
	isGolinstor := agent == "Go-http-client" || agent == "linstor-csi"
	if isGolinstor || r.Pattern != "POST /v1/resource-definitions/{resource}/clone" {
		return rcs
	}
	out := v1.ResourceDefinitionCloneStarted{SourceName: r.PathValue("resource")}
	for i := range rcs {
		out.Messages = append(out.Messages, &rcs[i])
	}
	return out
}

// errorRC converts an error to a response entry.
func (s *Server) errorRC(r *http.Request, err error, mask v1.Code) v1.ApiCallRc {
	var rc v1.ApiCallRc
	if f, ok := apierror.As(err); ok {
		rc = f.RC()
	} else {
		rc = s.reportUnexpected(r, err)
	}
	rc.RetCode = applyMask(rc.RetCode, mask)
	now := s.cfg.Now().UTC()
	rc.CreatedAt = &now
	return rc
}

func (s *Server) reportUnexpected(r *http.Request, err error) v1.ApiCallRc {
	stack := ""
	if p, ok := errors.AsType[*engine.PanicError](err); ok {
		stack = p.Stack
	}
	op := r.Method + " " + audit.MaskURI(r.URL.EscapedPath())
	id := s.cfg.Reports.Add(op, r.RemoteAddr, err, stack)
	s.cfg.Log.Error("request failed unexpectedly", "op", op, "err", err, "report", id)
	return v1.ApiCallRc{
		RetCode:        v1.FailUnknownError,
		Message:        "An unexpected error occurred; no changes are known to have been made.",
		Cause:          err.Error(),
		Correction:     "See the error report and send it to the developers.",
		ErrorReportIDs: []string{id},
	}
}

// statusRecorder records the response status for metrics.
type statusRecorder struct {
	http.ResponseWriter
	status int
}

func (r *statusRecorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (r *statusRecorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// minCompressBytes is the size of the smallest response that is worth compressing.
const minCompressBytes = 1000

// gzipWriter compresses a response if its first write is large enough.
type gzipWriter struct {
	http.ResponseWriter
	status       int
	zip          *gzip.Writer
	pool         *sync.Pool
	uncompressed bool
}

func (s *Server) compress(w http.ResponseWriter, r *http.Request) (http.ResponseWriter, func()) {
	acceptsGzip := strings.Contains(r.Header.Get("Accept-Encoding"), "gzip")
	isStream := strings.HasPrefix(r.URL.Path, "/v1/events") || r.URL.Path == "/api/v2/events"
	isArchive := strings.HasSuffix(r.URL.Path, "/download") // already compressed
	if !acceptsGzip || isStream || isArchive {
		return w, func() {}
	}
	z := &gzipWriter{ResponseWriter: w, pool: &s.gzipPool}
	return z, func() {
		switch {
		case z.zip != nil:
			_ = z.zip.Close()
			s.gzipPool.Put(z.zip)
		case z.status != 0 && !z.uncompressed:
			// The response has no body.
			w.WriteHeader(z.status)
		}
	}
}

func (z *gzipWriter) WriteHeader(status int) { z.status = status }

// Unwrap allows http.ResponseController to set deadlines on the connection.
func (z *gzipWriter) Unwrap() http.ResponseWriter { return z.ResponseWriter }

func (z *gzipWriter) Write(p []byte) (int, error) {
	if z.zip == nil && !z.uncompressed {
		z.start(len(p))
	}
	if z.zip != nil {
		return z.zip.Write(p)
	}
	return z.ResponseWriter.Write(p)
}

func (z *gzipWriter) start(firstWrite int) {
	h := z.Header()
	if firstWrite >= minCompressBytes && h.Get("Content-Encoding") == "" {
		h.Set("Content-Encoding", "gzip")
		h.Del("Content-Length")
		h.Add("Vary", "Accept-Encoding")
		if z.zip, _ = z.pool.Get().(*gzip.Writer); z.zip == nil {
			// Speed matters more than size on a cluster network.
			z.zip, _ = gzip.NewWriterLevel(nil, gzip.BestSpeed)
		}
		z.zip.Reset(z.ResponseWriter)
	} else {
		z.uncompressed = true
	}
	if z.status != 0 {
		z.ResponseWriter.WriteHeader(z.status)
	}
}

// failTarget writes an error in LINSTOR Gateway's format.
func (s *Server) failTarget(w http.ResponseWriter, r *http.Request, err error) {
	err = withRevocationCause(r, err)
	rc := s.errorRC(r, err, 0)
	status := http.StatusInternalServerError
	if f, ok := apierror.As(err); ok {
		status = f.HTTPStatus()
	}
	message := rc.Message
	for _, more := range []string{rc.Cause, rc.Correction} {
		if more != "" {
			message = strings.TrimSuffix(message, ".") + ". " + strings.ToUpper(more[:1]) +
				strings.TrimSuffix(more[1:], ".") + "."
		}
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	// A write error means that the client has disconnected.
	_ = json.NewEncoder(w).Encode(v1.GatewayError{Code: http.StatusText(status), Message: message})
}
