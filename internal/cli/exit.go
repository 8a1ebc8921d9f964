package cli

import "fmt"

// Exit codes of the client.
const (
	ExitOK           = 0
	ExitUnknown      = 1
	ExitArgs         = 2
	ExitNotFound     = 3
	ExitOption       = 4
	ExitIllegalState = 5
	ExitAPI          = 10
	ExitNoSatellite  = 11
	ExitConnection   = 20
	ExitTimeout      = 21
	ExitReply        = 22
)

// CorrectionPrefix separates the problem from the correction in the message of an Exit.
const CorrectionPrefix = "\n  Correction: "

// Exit is an error that ends a command with an exit code. Msg, if not empty, is printed to standard error.
type Exit struct {
	Code int
	Msg  string
}

// Error returns the message.
func (e *Exit) Error() string {
	if e.Msg == "" {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return e.Msg
}

// Exitf returns an Exit with a formatted message.
func Exitf(code int, format string, args ...any) error {
	return &Exit{Code: code, Msg: fmt.Sprintf(format, args...)}
}

// Usagef returns an error for invalid arguments that the argument parser cannot detect.
func Usagef(format string, args ...any) error {
	return &Exit{Code: ExitArgs, Msg: fmt.Sprintf(format, args...)}
}
