// Package apierror defines the error type for failures that a user can act on. An error states what happened,
// its cause and the correction. The mapping to the API's return code is defined only here, so that REST
// responses, plans and logs agree.
//
// Invariant: Message, Cause and Correction never contain a secret.
package apierror

import (
	"errors"
	"fmt"
	"maps"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Error is an error with the information that the user needs to fix it.
type Error struct {
	Code       v1.Code
	Message    string
	Cause      string
	Correction string
	Details    string
	Refs       map[string]string
	// Status is the HTTP status if it cannot be derived from Code (501, 503). If it is 0, Code determines the
	// status.
	Status int
	// Err is the wrapped error, for logs and errors.Is. Its text is not shown to the user.
	Err error
}

// New returns an Error with a formatted message.
func New(code v1.Code, format string, args ...any) *Error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

// Error returns the message, followed by the cause.
func (e *Error) Error() string {
	if e.Cause == "" {
		return e.Message
	}
	return e.Message + " (" + e.Cause + ")"
}

// Unwrap returns the wrapped error.
func (e *Error) Unwrap() error { return e.Err }

// Because sets the cause of the error.
func (e *Error) Because(format string, args ...any) *Error {
	e.Cause = fmt.Sprintf(format, args...)
	return e
}

// Fix sets the correction, which tells the user what to do.
func (e *Error) Fix(format string, args ...any) *Error {
	e.Correction = fmt.Sprintf(format, args...)
	return e
}

// Detail sets additional details.
func (e *Error) Detail(format string, args ...any) *Error {
	e.Details = fmt.Sprintf(format, args...)
	return e
}

// Ref adds an object reference, such as Node or RscDfn.
func (e *Error) Ref(key, value string) *Error {
	refs := maps.Clone(e.Refs)
	if refs == nil {
		refs = map[string]string{}
	}
	refs[key] = value
	e.Refs = refs
	return e
}

// Wrap records an underlying error for errors.Is and logs.
func (e *Error) Wrap(err error) *Error {
	e.Err = err
	return e
}

// WithStatus sets the HTTP status.
func (e *Error) WithStatus(status int) *Error {
	e.Status = status
	return e
}

// RC converts the error to an entry of an API response.
func (e *Error) RC() v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: e.Code, Message: e.Message, Cause: e.Cause,
		Details: e.Details, Correction: e.Correction, ObjRefs: e.Refs}
}

// As returns the first *Error in the chain of err.
func As(err error) (*Error, bool) {
	var e *Error
	ok := errors.As(err, &e)
	return e, ok
}

// HTTPStatus returns the status of a response that contains the error. It is derived from the code unless
// Status is set.
func (e *Error) HTTPStatus() int {
	if e.Status != 0 {
		return e.Status
	}
	return StatusOf(e.Code)
}

// StatusOf returns the HTTP status for an error code.
func StatusOf(code v1.Code) int {
	const ops = v1.MaskBitsOp | v1.MaskBitsObj
	if code|ops == v1.APICallParseError|ops {
		return 400
	}
	switch n := code.Number(); {
	case n >= 300 && n <= 399:
		return 404
	case n >= 400 && n <= 499:
		return 403
	default:
		return 500
	}
}
