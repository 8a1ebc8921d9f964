package authn_test

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/api/authn"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestCrossOriginRequestsAreRejected covers a web page that sends requests through the browser of an
// administrator.
func TestCrossOriginRequestsAreRejected(t *testing.T) {
	d, err := authn.New(authn.Config{
		Mode:    authz.Open,
		Origins: []string{"https://gui.example"},
		Hosts:   []string{"Storage.example"},
	}, model.NewWorld, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	const json, form, browser = "Content-Type: application/json", "Content-Type: application/x-www-form-urlencoded",
		"Accept-Language: en"
	tests := map[string]struct {
		method, host string
		headers      []string
		want         int
	}{
		"cross-origin text": {"POST", "10.0.0.1:3370",
			[]string{"Content-Type: text/plain", browser, "Origin: https://evil.example"}, 403},
		"cross-origin JSON": {"POST", "10.0.0.1:3370",
			[]string{json, browser, "Origin: https://evil.example"}, 403},
		"no content type, modern browser": {"POST", "localhost:3370",
			[]string{browser, "Sec-Fetch-Site: cross-site"}, 403},
		"page on another port": {"DELETE", "localhost:3370",
			[]string{json, browser, "Origin: http://localhost:8080"}, 403},
		"DNS rebinding": {"POST", "evil.example:3370",
			[]string{json, browser, "Origin: http://evil.example:3370"}, 403},
		"DNS rebinding, read only": {"GET", "evil.example:3370", []string{browser}, 403},
		"form without an origin":   {"POST", "10.0.0.1:3370", []string{form, browser}, 415},
		"same origin": {"POST", "[fd00::1]:3370",
			[]string{json, browser, "Origin: http://[fd00::1]:3370"}, 0},
		"allowed origin": {"POST", "10.0.0.1:3370",
			[]string{json, browser, "Origin: https://gui.example"}, 0},
		"allowed host name": {"GET", "storage.example:3370", []string{browser}, 0},
		"python client": {"POST", "any.example",
			[]string{"User-Agent: PythonLinstor/1.27.0 (API1.0.4)"}, 0},
		"golinstor": {"POST", "linstor-controller.piraeus.svc",
			[]string{json, "Accept: application/json"}, 0},
		"curl -d":                {"POST", "alpha:3370", []string{form, "User-Agent: curl/8"}, 0},
		"curl with another type": {"POST", "alpha:3370", []string{"Content-Type: text/plain"}, 415},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			r := httptest.NewRequest(tt.method, "http://"+tt.host+"/v1/nodes", nil)
			if tt.method == http.MethodPost {
				r = httptest.NewRequest(tt.method, r.URL.String(), strings.NewReader("{}"))
			}
			for _, h := range tt.headers {
				k, v, _ := strings.Cut(h, ": ")
				r.Header.Set(k, v)
			}
			got := 0
			_, err := d.Authenticate(r)
			if f, ok := apierror.As(err); ok {
				got = f.HTTPStatus()
			}
			if got != tt.want {
				t.Errorf("status = %d, want %d", got, tt.want)
			}
			header := http.Header{}
			d.HandleCORS(header, r)
			if allowed := header.Get("Access-Control-Allow-Origin"); allowed != "" && allowed != "https://gui.example" {
				t.Errorf("origin %s is allowed to read the response", allowed)
			}
		})
	}
}

// TestCrossOriginSOSReportIsRejected covers a GET endpoint that writes a file. Any web page can cause a
// browser to send a GET request.
func TestCrossOriginSOSReportIsRejected(t *testing.T) {
	d, err := authn.New(authn.Config{Mode: authz.Open}, model.NewWorld, time.Now)
	if err != nil {
		t.Fatal(err)
	}
	for site, allowed := range map[string]bool{"cross-site": false, "same-origin": true, "": true} {
		for rt, wantOK := range map[*route.Route]bool{
			new(route.Declare("GET /v1/sos-report", route.Spec{IsAudited: true})):  allowed,
			new(route.Declare("GET /v1/nodes", route.Spec{Access: authz.Readers})): true,
		} {
			r := httptest.NewRequest(http.MethodGet, "http://10.0.0.1:3370"+rt.Path(), nil)
			if site != "" {
				r.Header.Set("Sec-Fetch-Site", site)
			}
			if _, err := d.AuthenticateRoute(r, rt); (err == nil) != wantOK {
				t.Errorf("%s, %q: %v", rt.Pattern, site, err)
			}
		}
	}
}

func TestCertificateWithToken(t *testing.T) {
	tx := model.NewWorld().Begin(model.Env{})
	tx.AddToken(&model.Token{Hash: model.HashToken("valid"), Role: "operator"})
	for _, tt := range []struct {
		mode         authz.Mode
		grant, token string
		want         authz.Role
	}{
		{authz.ByToken, "reader", "valid", authz.Operator},
		{authz.ByToken, "reader", "revoked", authz.Reader},
		{authz.ByToken, "administrator", "valid", authz.Administrator},
		{authz.ByCertificate, "reader", "valid", authz.Reader},
	} {
		grant, err := authz.ParseGrant("*=" + tt.grant)
		if err != nil {
			t.Fatal(err)
		}
		d, err := authn.New(authn.Config{Mode: tt.mode, Grants: []authz.Grant{grant}}, func() *model.World {
			return tx.World
		}, time.Now)
		if err != nil {
			t.Fatal(err)
		}
		r := httptest.NewRequest(http.MethodGet, "/v1/nodes", nil)
		r.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{{Subject: pkix.Name{CommonName: "node"}}}}}
		r.Header.Set("Authorization", "Bearer "+tt.token)
		if who, err := d.Authenticate(r); err != nil || who.Role != tt.want {
			t.Errorf("%+v: got %v, %v", tt, who.Role, err)
		}
	}
}
