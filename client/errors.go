package client

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// APIError is an error response from the controller.
type APIError struct {
	// Status is the HTTP status. It is below 400 if only the messages indicate an error.
	Status int
	// RCs holds all messages of the response in order, including messages that are not errors.
	RCs    []v1.ApiCallRc
	Method string
	Path   string
	// Raw is the unmodified response body.
	Raw []byte
	// Body is the beginning of a response body that is not a list of messages.
	Body string
}

// Error returns the first error message.
func (e *APIError) Error() string {
	for _, rc := range e.RCs {
		if rc.RetCode.IsError() {
			return rc.Message
		}
	}
	if len(e.RCs) > 0 {
		return e.RCs[0].Message
	}
	text := fmt.Sprintf("%s %s: HTTP status %d %s", e.Method, e.Path, e.Status, http.StatusText(e.Status))
	if e.Body != "" {
		text += ": " + e.Body
	}
	return text
}

// Detailed returns the first error message followed by its cause and correction.
func (e *APIError) Detailed() string {
	text := e.Error()
	for _, rc := range e.RCs {
		if !rc.RetCode.IsError() {
			continue
		}
		for _, more := range []string{rc.Cause, rc.Correction} {
			if more != "" {
				text = strings.TrimSuffix(text, ".") + ". " + strings.ToUpper(more[:1]) + more[1:]
			}
		}
		return text
	}
	return text
}

// IsNotFound reports whether the object does not exist.
func (e *APIError) IsNotFound() bool { return e.Status == http.StatusNotFound }

// Has reports whether any entry carries the code, ignoring the operation and object bits.
func (e *APIError) Has(code v1.Code) bool {
	const mask = v1.MaskBitsType | v1.MaskBitsCode
	for _, rc := range e.RCs {
		if rc.RetCode&mask == code&mask {
			return true
		}
	}
	return false
}

// IsNotFound reports whether err means that the object does not exist.
func IsNotFound(err error) bool {
	var e *APIError
	return errors.As(err, &e) && e.IsNotFound()
}

// HasCode reports whether err is an APIError with the code.
func HasCode(err error, code v1.Code) bool {
	var e *APIError
	return errors.As(err, &e) && e.Has(code)
}

// Attempt is a failed attempt to reach one controller.
type Attempt struct {
	Controller string
	Err        error
}

// ConnectError reports that no controller could be reached.
type ConnectError struct {
	Attempts []Attempt
}

// Error returns one line per controller.
func (e *ConnectError) Error() string {
	lines := make([]string, 0, len(e.Attempts))
	for _, a := range e.Attempts {
		lines = append(lines, fmt.Sprintf("Unable to connect to %s: %s", a.Controller, a.Err))
	}
	return strings.Join(lines, "\n")
}

// Unwrap returns the errors of all controllers.
func (e *ConnectError) Unwrap() []error {
	errs := make([]error, 0, len(e.Attempts))
	for _, a := range e.Attempts {
		errs = append(errs, a.Err)
	}
	return errs
}

// TimeoutError reports that a controller accepted the request but did not respond in time. The change may or
// may not have been applied.
type TimeoutError struct {
	Controller string
	Method     string
	Path       string
	Err        error
}

// Error returns a message that names the request.
func (e *TimeoutError) Error() string {
	return fmt.Sprintf("timed out waiting for %s: %s %s", e.Controller, e.Method, e.Path)
}

// Unwrap returns the cause.
func (e *TimeoutError) Unwrap() error { return e.Err }

// DecodeError reports a response that does not match the API.
type DecodeError struct {
	Path string
	Err  error
}

// Error returns a message with the decoding error and the request path.
func (e *DecodeError) Error() string {
	return fmt.Sprintf("Unable to parse REST json data: %s\nRequest-Uri: %s", e.Err, e.Path)
}

// Unwrap returns the cause.
func (e *DecodeError) Unwrap() error { return e.Err }
