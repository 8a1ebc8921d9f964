package drbd_test

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	drbdlayer "github.com/holdfast-storage/holdfast/internal/satellite/layer/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

type configCase struct {
	name         string
	res          drbdlayer.Resource
	tools        drbd.Tools
	wantWarnings int
}

func configCases() []configCase {
	threeNodesWith := func(change func(*drbdlayer.Resource)) drbdlayer.Resource {
		r := threeNodes()
		change(&r)
		return r
	}
	return []configCase{
		{"plain", threeNodes(), debianTools, 0},
		{"tiebreaker", threeNodesWith(func(r *drbdlayer.Resource) { r.Nodes[0].NonVoting = true }), newestTools, 0},
		{"diskless-view", threeNodesWith(func(r *drbdlayer.Resource) {
			r.Local = "gamma"
			r.Nodes = append(r.Nodes, drbdlayer.Node{
				Name:     "delta",
				Uname:    "n4",
				NodeID:   3,
				Diskless: true,
				Endpoint: endpoint("10.0.0.4", 7000),
			})
		}), debianTools, 0},
		{"external", threeNodesWith(func(r *drbdlayer.Resource) {
			r.Suffix = ".x"
			r.Volumes = append(r.Volumes, drbdlayer.Volume{
				Number:      12,
				Minor:       1001,
				BackingPath: "/dev/zvol/tank/web_00012",
				MetaPath:    "/dev/vg/web.meta_00012",
				SizeKiB:     1 << 40,
			})
		}), debianTools, 0},
		{"options", threeNodesWith(setManyOptions), newestTools, 0},
		{"old-tools", threeNodesWith(setManyOptions), debianTools, 4},
		{"paths", threeNodesWith(func(r *drbdlayer.Resource) {
			r.Connections = []drbdlayer.Connection{
				{
					A:          "beta",
					B:          "alpha",
					Net:        []drbdlayer.Option{{Name: "protocol", Value: "A"}},
					PeerDevice: []drbdlayer.Option{{Name: "c-max-rate", Value: "4096"}},
					Paths: []drbdlayer.Path{
						{Name: "one", A: endpoint("10.1.0.2", 7001), B: endpoint("10.1.0.1", 7000)},
						{Name: "two", A: endpoint("fe80::2%eth1", 7001), B: endpoint("fe80::1%eth1", 7000)},
					},
				},
			}
			r.Nodes[0].Endpoint = endpoint("2001:db8::3", 7002)
			r.Nodes[1].Endpoint = endpoint("2001:db8::1", 7000)
		}), debianTools, 0},
		{"peer-volumes", threeNodesWith(func(r *drbdlayer.Resource) {
			r.Volumes = append(r.Volumes, drbdlayer.Volume{Number: 1, Minor: 1001, BackingPath: "/dev/vg/web_00001"})
			r.Connections = []drbdlayer.Connection{{
				A:          "alpha",
				B:          "beta",
				PeerDevice: []drbdlayer.Option{{Name: "c-max-rate", Value: "4096"}},
				VolumeOptions: map[int][]drbdlayer.Option{
					1: {{Name: "bitmap", Value: "no"}},
					7: {{Name: "bitmap", Value: "no"}},
				},
			}}
		}), debianTools, 0},
		{"outside", threeNodesWith(setOutsideAddress), newestTools, 0},
		{"outside-old-tools", threeNodesWith(setOutsideAddress), debianTools, 1},
		{"proxy", threeNodesWith(func(r *drbdlayer.Resource) {
			r.Connections = []drbdlayer.Connection{{A: "alpha", B: "beta", Proxy: true}}
			r.Proxy = &drbdlayer.Proxy{
				Options:            []drbdlayer.Option{{Name: "memlimit", Value: "104857600"}},
				Compression:        "zlib",
				CompressionOptions: []drbdlayer.Option{{Name: "level", Value: "9"}},
			}
		}), debianTools, 0},
	}
}

func setOutsideAddress(r *drbdlayer.Resource) {
	r.Nodes[2].Endpoint.Outside = netip.MustParseAddr("192.0.2.7")
}

func setManyOptions(r *drbdlayer.Resource) {
	r.Handlers = []drbdlayer.Option{{Name: "split-brain", Value: `/usr/bin/mail -s "split \ brain" root`}}
	r.Net = []drbdlayer.Option{
		{
			Name:      "verify-alg",
			Value:     "crct10dif",
			Overrides: []drbdlayer.Override{{Value: "sha1", From: "RD (web)"}, {Value: "crct10dif", From: "C"}},
		},
		{Name: "allow-two-primaries", Value: "yes"}, {Name: "load-balance-paths", Value: "yes"},
	}
	r.Options = append(r.Options, drbdlayer.Option{Name: "max-io-depth", Value: "4294967295"})
	r.Disk = []drbdlayer.Option{{Name: "on-io-error", Value: "detach"}}
	r.Nodes[1].VolumeOptions = map[int][]drbdlayer.Option{0: {
		{
			Name:      "discard-zeroes-if-aligned",
			Value:     "yes",
			Overrides: []drbdlayer.Override{{Value: "no", From: "N (alpha\n})"}},
		},
		{Name: "block-size", Value: "4096"}, {Name: "discard-granularity", Value: "65536"},
	}}
	r.Nodes[2].VolumeOptions = map[int][]drbdlayer.Option{0: {{Name: "discard-granularity", Value: "65536"}}}
}

func TestConfig(t *testing.T) {
	for _, c := range configCases() {
		t.Run(c.name, func(t *testing.T) {
			f := renderConfig(t, c.res, c.tools)
			checkGolden(t, c.name+".res", f.Text)
			if len(f.Warnings) != c.wantWarnings {
				t.Errorf("%d warnings, want %d: %q", len(f.Warnings), c.wantWarnings, f.Warnings)
			}
			if !drbdlayer.IsManaged(f.Text) || len(drbdlayer.Body(f.Text)) == 0 {
				t.Error("the file is not recognized as managed by Holdfast")
			}
		})
	}
}

func renderConfig(t testing.TB, r drbdlayer.Resource, tools drbd.Tools) drbdlayer.File {
	t.Helper()
	f, err := drbdlayer.RenderConfig(&r, tools, drbdlayer.Header{Program: "holdfast", Version: "1.0"})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestConfigIgnoresNodeOrder(t *testing.T) {
	a, b := threeNodes(), threeNodes()
	b.Nodes[0], b.Nodes[2] = b.Nodes[2], b.Nodes[0]
	if diff := cmp.Diff(string(renderConfig(t, a, debianTools).Text),
		string(renderConfig(t, b, debianTools).Text)); diff != "" {
		t.Error(diff)
	}
}

func TestConfigOmitsUnsupportedOptions(t *testing.T) {
	r := threeNodes()
	r.Net = []drbdlayer.Option{{Name: "no-such", Value: "1"}}
	r.Disk = []drbdlayer.Option{{Name: "diskless", Value: "yes"}}
	f := renderConfig(t, r, newestTools)
	for _, substr := range []string{"no-such", "diskless yes"} {
		if strings.Contains(string(f.Text), substr) {
			t.Errorf("the file contains %s", substr)
		}
	}
	if len(f.Warnings) != 2 {
		t.Errorf("got warnings %q, want 2", f.Warnings)
	}
}

// TestConfigRejectsInvalidResources lists resources that must never be rendered, keyed by a substring of the
// expected cause.
func TestConfigRejectsInvalidResources(t *testing.T) {
	for substr, change := range map[string]func(*drbdlayer.Resource){
		"no name":                        func(r *drbdlayer.Resource) { r.Name = "" },
		"not a member":                   func(r *drbdlayer.Resource) { r.Local = "unknown" },
		"same DRBD node ID":              func(r *drbdlayer.Resource) { r.Nodes[0].NodeID = 1 },
		"the valid range is 0 to 31":     func(r *drbdlayer.Resource) { r.Nodes[0].NodeID = 32 },
		"not known yet":                  func(r *drbdlayer.Resource) { r.Nodes[0].Uname = "" },
		"same host name":                 func(r *drbdlayer.Resource) { r.Nodes[0].Uname = "n1" },
		"no volumes":                     func(r *drbdlayer.Resource) { r.Volumes = nil },
		"not absolute":                   func(r *drbdlayer.Resource) { r.Volumes[0].BackingPath = "vg/x" },
		"no TCP port":                    func(r *drbdlayer.Resource) { r.Nodes[1].Endpoint.Port = 0 },
		"no address":                     func(r *drbdlayer.Resource) { r.Nodes[1].Endpoint.Addr = netip.Addr{} },
		"IPv4 and an IPv6":               func(r *drbdlayer.Resource) { r.Nodes[2].Endpoint = endpoint("::1", 1) },
		"is marked as a diskless client": func(r *drbdlayer.Resource) { r.Nodes[2].NonVoting = true },
		"same minor number": func(r *drbdlayer.Resource) {
			r.Volumes = append(r.Volumes, drbdlayer.Volume{Number: 1, Minor: 1000, BackingPath: "/d"})
		},
		"control character":              func(r *drbdlayer.Resource) { r.Secret = "a\nb" },
		"exceeds drbdadm's limit of 255": func(r *drbdlayer.Resource) { r.Secret = strings.Repeat("\\", 130) },
		"is listed twice":                func(r *drbdlayer.Resource) { r.Nodes[0].Name = "beta" },
		"characters other than": func(r *drbdlayer.Resource) {
			r.Options[0].Value = "majority; } resource x {"
		},
		"no shared secret": func(r *drbdlayer.Resource) { r.Secret = "" },
		"connects a node to itself": func(r *drbdlayer.Resource) {
			r.Connections = []drbdlayer.Connection{{A: "beta", B: "beta"}}
		},
		"that peers can connect to": func(r *drbdlayer.Resource) {
			r.Nodes[1].Endpoint.Addr = netip.IPv4Unspecified()
		},
		"listed twice or connects": func(r *drbdlayer.Resource) {
			r.Connections = []drbdlayer.Connection{{A: "a", B: "b"}, {A: "b", B: "a"}}
		},
	} {
		t.Run(substr, func(t *testing.T) {
			r := threeNodes()
			change(&r)
			_, err := drbdlayer.RenderConfig(&r, debianTools, drbdlayer.Header{})
			f, ok := apierror.As(err)
			if !ok {
				t.Fatalf("got %v, want an API error", err)
			}
			if !strings.Contains(f.Cause, substr) || f.Correction == "" {
				t.Errorf("cause %q, correction %q", f.Cause, f.Correction)
			}
			if strings.Contains(f.Error(), "c2VjcmV0") {
				t.Error("the error contains the secret")
			}
		})
	}
}

func TestRedact(t *testing.T) {
	for in, want := range map[string]string{
		`drbdsetup new-peer r0 1 --_name=n2 --shared-secret=abc+/== --protocol=C`: `drbdsetup new-peer r0 1 ` +
			`--_name=n2 --shared-secret=… --protocol=C`,
		`--shared-secret=ab\ cd\;x end`: `--shared-secret=… end`,
		`shared-secret "a\"b"; x`:       `shared-secret …; x`,
		`"shared-secret": "s3cr3t", "max-buffers": "8000"`: `"shared-secret": …, ` +
			`"max-buffers": "8000"`,
		"shared-secret    abc;\n": "shared-secret    …;\n",
	} {
		if got := drbdlayer.Redact(in); got != want {
			t.Errorf("Redact(%q) = %q, want %q", in, got, want)
		}
	}
}
