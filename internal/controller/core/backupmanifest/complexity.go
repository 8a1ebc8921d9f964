package backupmanifest

import (
	"encoding/json"
	"errors"
)

// A decoded manifest needs memory for each JSON element, however short the element is. These limits keep that
// memory proportional to the size of the text. Real manifests have about twice as many bytes per element.
const (
	// freeElements is the number of elements that are accepted regardless of the size.
	freeElements = 1000
	// maxElements and minBytesPerElement apply to everything except the checksums of the parts, whose number
	// grows with the size of the volumes.
	maxElements            = 100_000
	minBytesPerElement     = 6
	minBytesPerPartElement = 12
)

// checkComplexity rejects a manifest that would be much larger in memory than as text.
func checkComplexity(data []byte) error {
	total := countElements(data)
	if total <= freeElements {
		return nil
	}
	var probe struct {
		Holdfast struct{ Parts json.RawMessage }
	}
	if err := json.Unmarshal(data, &probe); err != nil {
		return err
	}
	parts := probe.Holdfast.Parts
	inParts := countElements(parts)
	if inParts > freeElements+len(parts)/minBytesPerPartElement ||
		total-inParts > min(maxElements, freeElements+(len(data)-len(parts))/minBytesPerElement) {
		return errors.New("it has too many elements")
	}
	return nil
}

// countElements returns the number of objects, arrays and commas in a JSON text.
func countElements(data []byte) (n int) {
	inString := false
	for i := 0; i < len(data); i++ {
		switch data[i] {
		case '\\':
			i++
		case '"':
			inString = !inString
		case '{', '[', ',':
			if !inString {
				n++
			}
		}
	}
	return n
}
