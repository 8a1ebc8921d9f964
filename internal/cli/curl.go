package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/holdfast-storage/holdfast/client"
)

// errCurl ends a command after its request has been printed.
var errCurl = errors.New("request not sent because of --curl")

// curlTransport prints requests instead of sending them. A read request ends the command, because the rest of
// the command depends on the response. A modifying request gets an empty response, so that a command with
// several such requests prints all of them.
type curlTransport struct{ call *Call }

// RoundTrip prints the request.
func (t *curlTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	line, err := t.commandLine(req)
	if err != nil {
		return nil, err
	}
	t.call.Printf("%s\n", line)
	t.call.curlPrinted = true
	if req.Method == http.MethodGet || req.Method == http.MethodOptions {
		return nil, fmt.Errorf("%w: %w", client.ErrStop, errCurl)
	}
	return &http.Response{
		StatusCode: http.StatusOK, Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Request: req,
		Header: http.Header{}, Body: io.NopCloser(strings.NewReader("")),
	}, nil
}

func (t *curlTransport) commandLine(req *http.Request) (string, error) {
	words := []string{"curl", "-X", req.Method}
	if req.Body != nil {
		body, err := io.ReadAll(req.Body)
		if err != nil {
			return "", fmt.Errorf("cannot read the request body: %w", err)
		}
		words = append(words, "-H", "Content-Type: application/json", "-d", redact(req.URL.Path, body))
	}
	g := t.call.Globals
	for _, o := range [][2]string{{"--cacert", g.CAFile}, {"--cert", g.CertFile}, {"--key", g.KeyFile}} {
		if o[1] != "" {
			words = append(words, o[0], o[1])
		}
	}
	words = append(words, req.URL.String())
	for i, w := range words {
		words[i] = shellQuote(w)
	}
	return strings.Join(words, " ") + t.credentials(), nil
}

// credentials returns the curl option that sends the token. The option makes the shell read the token from
// its file, so that the token is not printed.
func (t *curlTransport) credentials() string {
	if token, err := t.call.token(); err != nil || token == "" || t.call.Globals.User != "" {
		return ""
	}
	if t.call.Globals.AuthToken != "" {
		return ` -H "Authorization: Bearer $LS_CLIENT_AUTH_TOKEN"`
	}
	file := cmp.Or(t.call.Env.Getenv(client.TokenFileEnv), t.call.hostTokenFile())
	return ` -H "Authorization: Bearer $(sed 's/.*"token": *"\([^"]*\)".*/\1/' ` + shellQuote(file) + `)"`
}

// shellQuote quotes s as a single shell word.
func shellQuote(s string) string {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789@%+=:,./-_"
	if s != "" && strings.Trim(s, safe) == "" {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'"'"'`) + "'"
}
