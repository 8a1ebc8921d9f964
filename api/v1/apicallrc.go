package v1

import (
	"encoding/json"
	"fmt"
	"strconv"
	"time"
)

// ApiCallRc is one entry of the response to a mutating request, or of an error response. The type bits of
// RetCode distinguish errors, warnings, information and success.
type ApiCallRc struct {
	RetCode        Code              `json:"ret_code"`
	Message        string            `json:"message"`
	Cause          string            `json:"cause,omitempty"`
	Details        string            `json:"details,omitempty"`
	Correction     string            `json:"correction,omitempty"`
	ErrorReportIDs []string          `json:"error_report_ids,omitempty"`
	ObjRefs        map[string]string `json:"obj_refs,omitempty"`
	CreatedAt      *time.Time        `json:"created_at,omitempty"`
}

// IsError reports whether c is an error, which has both type bits set.
func (c Code) IsError() bool { return c&MaskBitsType == MaskError }

// IsWarning reports whether c is a warning.
func (c Code) IsWarning() bool { return c&MaskBitsType == MaskWarn }

// IsInfo reports whether c is informational.
func (c Code) IsInfo() bool { return c&MaskBitsType == MaskInfo }

// Number returns the code without the type, operation and object bits.
func (c Code) Number() int { return int(c & MaskBitsCode) }

// With returns c with the operation and the object added. An operation or object that c already has is kept.
func (c Code) With(op, object Code) Code {
	if c&MaskBitsOp == 0 {
		c |= op
	}
	if c&MaskBitsObj == 0 {
		c |= object
	}
	return c
}

// MarshalJSON encodes the code as a signed number, which all clients expect.
func (c Code) MarshalJSON() ([]byte, error) {
	return strconv.AppendInt(nil, int64(c), 10), nil
}

// UnmarshalJSON decodes a signed number, or the unsigned number that some tools write.
func (c *Code) UnmarshalJSON(b []byte) error {
	var n json.Number
	if err := json.Unmarshal(b, &n); err != nil {
		return fmt.Errorf("invalid return code: %w", err)
	}
	if i, err := strconv.ParseInt(n.String(), 10, 64); err == nil {
		*c = Code(i)
		return nil
	}
	u, err := strconv.ParseUint(n.String(), 10, 64)
	if err != nil {
		return fmt.Errorf("return code %q is not a 64-bit number", n)
	}
	*c = Code(u)
	return nil
}

// HasError reports whether any entry is an error.
func HasError(rcs []ApiCallRc) bool {
	for _, rc := range rcs {
		if rc.RetCode.IsError() {
			return true
		}
	}
	return false
}
