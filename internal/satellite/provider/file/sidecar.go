package file

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// phase is the progress of creating a volume; see the crash safety notes in plan.go.
type phase string

const (
	// phaseReserved means that the name is reserved and the image is absent or empty.
	phaseReserved phase = "reserved"
	// phaseAllocating means that Holdfast owns the image but it has never reached its full size.
	phaseAllocating phase = "allocating"
	// phaseReady means that the image has reached its full size and may hold data.
	phaseReady phase = "ready"
)

// sidecar is the content of a sidecar file.
type sidecar struct {
	UUID  string `json:"uuid"`
	Phase phase  `json:"phase"`
	// SizeKiB is the size that the image has durably reached. It is 0 before phaseReady.
	SizeKiB int64 `json:"size_kib"`
}

func parseSidecar(data []byte) (sidecar, error) {
	s, err := decodeSidecar(data)
	if err != nil {
		return sidecar{}, fmt.Errorf("invalid ownership file: %w", err)
	}
	switch s.Phase {
	case phaseReserved, phaseAllocating, phaseReady: // valid
	default:
		return sidecar{}, fmt.Errorf("invalid ownership file: unknown phase %q", s.Phase)
	}
	if s.UUID == "" || s.SizeKiB < 0 || (s.Phase == phaseReady) != (s.SizeKiB > 0) {
		return sidecar{}, errors.New("invalid ownership file: uuid must be set, and size_kib must be " +
			"greater than 0 in phase \"ready\" and 0 in the other phases")
	}
	return s, nil
}

// decodeSidecar decodes a sidecar. It has a fast path for the sidecar of a ready volume, because every scan
// reads the sidecars of all volumes.
func decodeSidecar(data []byte) (sidecar, error) {
	text, hasPrefix := strings.CutPrefix(string(data), `{"uuid":"`)
	text, hasSuffix := strings.CutSuffix(text, "}\n")
	id, size, _ := strings.Cut(text, `","phase":"ready","size_kib":`)
	framed := hasPrefix && hasSuffix
	if framed && size >= "1" && !strings.ContainsFunc(id, isNotUUIDChar) {
		if sizeKiB, err := strconv.ParseInt(size, 10, 64); err == nil {
			return sidecar{UUID: id, Phase: phaseReady, SizeKiB: sizeKiB}, nil
		}
	}
	var s sidecar
	err := json.Unmarshal(data, &s)
	return s, err
}

func isNotUUIDChar(r rune) bool {
	isDigit := r >= '0' && r <= '9'
	isHexLetter := r >= 'a' && r <= 'f'
	return r != '-' && !isDigit && !isHexLetter
}

func (s sidecar) file(path string) *hostio.File {
	data, _ := json.Marshal(s) // Marshaling plain data cannot fail.
	return &hostio.File{Path: path, Data: append(data, '\n')}
}
