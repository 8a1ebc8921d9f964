package torture

import (
	"slices"
	"strings"
	"testing"
)

func TestDecodeDetectsDamage(t *testing.T) {
	good := stamp(7).block(0)
	flipped := stamp(7).block(1)
	flipped[blockBytes-1] ^= 1
	misplaced := stamp(7).block(0)
	data := slices.Concat(good, flipped, misplaced, make([]byte, blockBytes), good[:512])
	if got, want := decode(data), (image{7, garbage, garbage, zeros, garbage}); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestExpectation(t *testing.T) {
	during := func() *expectation {
		return &expectation{content{{1, 1, 1, 1}}.during(write{first: 1, blocks: 2, stamp: 2})}
	}
	for name, tc := range map[string]struct {
		got     image
		problem string
	}{
		"before the write":   {got: image{1, 1, 1, 1}},
		"within the write":   {got: image{1, 2, 1, 1}},
		"after, and grown":   {got: image{1, 2, 2, 1, zeros}},
		"reordered":          {image{1, 1, 2, 1}, "1 blocks differ"},
		"a later write":      {image{3, 3, 2, 1}, "got write 0.3, want write 0.1"},
		"a hole":             {image{1, 2, 2, zeros}, "blocks 3-3: got zeros"},
		"old data in growth": {image{1, 2, 2, 1, garbage}, "got garbage, want zeros"},
	} {
		err := during().match(content{tc.got})
		if (err == nil) != (tc.problem == "") || (err != nil && !strings.Contains(err.Error(), tc.problem)) {
			t.Errorf("%s: got %v, want %q", name, err, tc.problem)
		}
	}
	e := during()
	if e.match(content{{1, 2, 1, 1}}) != nil || e.match(content{{1, 2, 2, 1}}) == nil {
		t.Error("a snapshot may change between two reads")
	}
}
