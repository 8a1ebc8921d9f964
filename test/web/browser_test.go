package web_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"github.com/holdfast-storage/holdfast/test/tools"
	"github.com/holdfast-storage/holdfast/test/web/fixture"
)

const (
	// stepTimeout limits one step of a browser test. It is generous because other tests may load the host.
	stepTimeout = time.Minute
	// pollInterval is how often a page is checked while a test waits for a condition.
	pollInterval = 50 * time.Millisecond
)

// startBrowser starts a browser that all subtests of a test share.
func startBrowser(t *testing.T) context.Context {
	t.Helper()
	tools.Need(t, "chromium")
	// These tests may run as root, and Chromium cannot use its sandbox as root. The browser must outlive the
	// test's context because cleanup functions still use it.
	ctx, stop := chromedp.NewContext(context.WithoutCancel(t.Context()),
		chromedp.WithAllocatorOptions(chromedp.Headless, chromedp.NoSandbox))
	t.Cleanup(stop)
	if err := chromedp.Do(ctx, chromedp.Navigate("about:blank")); err != nil {
		t.Fatalf("cannot start the browser: %v", err)
	}
	return ctx
}

// tab is a browser tab with the web UI of a cluster.
type tab struct {
	t   *testing.T
	ctx context.Context
	srv *httptest.Server
	// badGateway simulates a proxy that cannot reach the controller.
	badGateway atomic.Bool
}

// openTab serves the web UI of a cluster and opens the given path.
func openTab(t *testing.T, browser context.Context, s *fixture.Fixture, path string) *tab {
	t.Helper()
	p := &tab{t: t, ctx: browser}
	srv := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if p.badGateway.Load() {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		if c := s.Controller(); c != nil {
			c.API().ServeHTTP(w, r)
			return
		}
		// If no controller is running, drop the connection.
		panic(http.ErrAbortHandler)
	}))
	p.srv = srv
	t.Cleanup(func() {
		p.do(chromedp.Navigate("about:blank"))
		srv.CloseClientConnections()
		srv.Close()
	})
	p.do(chromedp.EmulateViewport(1280, 800))
	p.visit(path)
	return p
}

func (p *tab) do(steps ...chromedp.Action[chromedp.Void]) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, stepTimeout)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.t.Fatalf("%v; page content:\n%s", err, p.text())
	}
}

// text returns the URL and the visible text of the page.
func (p *tab) text() string {
	ctx, cancel := context.WithTimeout(p.ctx, stepTimeout)
	defer cancel()
	text, err := chromedp.Run(ctx, chromedp.Evaluate[string](`location.href + "\n" + document.body.innerText`))
	if err != nil {
		return err.Error()
	}
	return text
}

func (p *tab) visit(path string) {
	p.t.Helper()
	p.do(chromedp.Navigate(p.srv.URL + path))
}

// await waits until a JavaScript expression is true, even across page navigations.
func (p *tab) await(description, expression string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, stepTimeout)
	defer cancel()
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		// The evaluation fails during a navigation, so retry on errors.
		if ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`!!(`+expression+`)`)); err == nil && ok {
			return
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			p.t.Fatalf("timed out waiting for %s; page content:\n%s", description, p.text())
		}
	}
}

// awaitText waits until the page contains a text.
func (p *tab) awaitText(text string) {
	p.t.Helper()
	p.await(strconv.Quote(text), fmt.Sprintf(`document.body.innerText.includes(%q)`, text))
}

// awaitNoText waits until the page no longer contains a text.
func (p *tab) awaitNoText(text string) {
	p.t.Helper()
	p.await("the removal of "+strconv.Quote(text), fmt.Sprintf(`!document.body.innerText.includes(%q)`, text))
}

// click waits for a link or button with the given text and clicks it.
func (p *tab) click(text string) {
	p.t.Helper()
	find := fmt.Sprintf(`[...document.querySelectorAll("a, button, summary")].find((e) => e.innerText.trim() === %q)`,
		text)
	p.await("the button "+strconv.Quote(text), find)
	p.do(chromedp.Evaluate[chromedp.Void](find + `.click()`))
}

// fill types into a field.
func (p *tab) fill(name, value string) {
	p.t.Helper()
	p.await("the field "+name, fmt.Sprintf(`document.querySelector("main [name=%s]")`, name))
	p.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`{ const f = document.querySelector("main [name=%s]"); `+
		`f.focus(); f.select?.() }`, name)), chromedp.KeyEvent(value))
}

// setValue sets the value of a field without keyboard input.
func (p *tab) setValue(name, value string) {
	p.t.Helper()
	p.await("the field "+name, fmt.Sprintf(`document.querySelector("main [name=%s]")`, name))
	p.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`document.querySelector("main [name=%s]").value = %q`,
		name, value)))
}
