package engine

import (
	"fmt"
	"runtime/debug"
)

// PanicError is a recovered panic. The API turns it into an error report.
type PanicError struct {
	Value any
	Stack string
}

// Error returns the value of the panic as text.
func (p *PanicError) Error() string { return fmt.Sprintf("internal error: %v", p.Value) }

// NewPanicError wraps the value of a recovered panic in a PanicError.
func NewPanicError(p any) error { return &PanicError{Value: p, Stack: string(debug.Stack())} }
