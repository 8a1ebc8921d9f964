package access

import (
	"reflect"
	"testing"
)

func TestPolicy(t *testing.T) {
	a := Segments{HostnameKey: "a", "zone": "1", "region": "x"}
	b := Segments{HostnameKey: "b", "zone": "1", "region": "x"}
	c := Segments{HostnameKey: "c", "zone": "2", "region": "x"}
	for _, tt := range []struct {
		text      string
		formatted string
		replicas  []Segments
		want      []Segments
		allowsC   bool
	}{
		{"true", "true", []Segments{a, b}, nil, true},
		{"false", "false", []Segments{a, b}, []Segments{{HostnameKey: "a"}, {HostnameKey: "b"}}, false},
		{"- fromSame: [zone]", "- fromSame:\n    - zone\n", []Segments{a, b}, []Segments{{"zone": "1"}}, false},
		{
			"- fromSame: [zone, region]\n- fromSame: [region]",
			"- fromSame:\n    - zone\n    - region\n- fromSame:\n    - region\n", []Segments{a, b},
			[]Segments{{"region": "x"}}, true,
		},
		{"- {}", "true", []Segments{a}, nil, true},
	} {
		p, err := Parse(tt.text)
		if err != nil {
			t.Errorf("%q: %v", tt.text, err)
			continue
		}
		if p.String() != tt.formatted {
			t.Errorf("%q is formatted as %q, want %q", tt.text, p, tt.formatted)
		}
		if got := p.VolumeTopologies(tt.replicas); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%q: accessible from %v, want %v", tt.text, got, tt.want)
		}
		if got := p.Allows(c, a); got != tt.allowsC {
			t.Errorf("%q: Allows(c, a) = %v", tt.text, got)
		}
	}
	for _, bad := range []string{"", "maybe", "[]", "a: b"} {
		if p, err := Parse(bad); err == nil {
			t.Errorf("Parse(%q) = %v, want an error", bad, p)
		}
	}
}
