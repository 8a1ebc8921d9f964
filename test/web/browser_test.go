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
	// patience bounds one step of a journey on a machine that is busy with other tests.
	patience = time.Minute
	// look is how often a page is looked at while something is awaited.
	look = 50 * time.Millisecond
)

// browser starts the real browser once for all journeys of a test.
func browser(t *testing.T) context.Context {
	t.Helper()
	tools.Need(t, "chromium")
	// Only root runs these tests, and the browser has no sandbox for root. The browser is
	// needed until the last cleanup, when the test's own context has ended.
	ctx, stop := chromedp.NewContext(context.WithoutCancel(t.Context()), chromedp.WithAllocatorOptions(chromedp.Headless, chromedp.NoSandbox))
	t.Cleanup(stop)
	if err := chromedp.Do(ctx, chromedp.Navigate("about:blank")); err != nil {
		t.Fatalf("start the browser: %v", err)
	}
	return ctx
}

// tab is an open page of a cluster.
type tab struct {
	t   *testing.T
	ctx context.Context
	srv *httptest.Server
	// badGateway answers as a proxy does that has lost the controller.
	badGateway atomic.Bool
}

// open serves a cluster's pages and opens one of them.
func open(t *testing.T, browser context.Context, s *fixture.Scene, path string) *tab {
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
		// Without a controller the connection just ends.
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
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		p.t.Fatalf("%v; the page says:\n%s", err, p.text())
	}
}

// text is the address and all words of the page.
func (p *tab) text() string {
	ctx, cancel := context.WithTimeout(p.ctx, patience)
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

// await waits until an expression is true in the page, whatever page that is by then.
func (p *tab) await(what, expression string) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	again := time.NewTicker(look)
	defer again.Stop()
	for {
		// While a page gives way to the next one there is nothing to ask.
		if ok, err := chromedp.Run(ctx, chromedp.Evaluate[bool](`!!(`+expression+`)`)); err == nil && ok {
			return
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			p.t.Fatalf("%s was awaited in vain; the page says:\n%s", what, p.text())
		}
	}
}

// see waits for words on the page.
func (p *tab) see(words string) {
	p.t.Helper()
	p.await(strconv.Quote(words), fmt.Sprintf(`document.body.innerText.includes(%q)`, words))
}

// gone waits until words are not on the page any more.
func (p *tab) gone(words string) {
	p.t.Helper()
	p.await("the end of "+strconv.Quote(words), fmt.Sprintf(`!document.body.innerText.includes(%q)`, words))
}

// click clicks the link or button of that text, once it is there.
func (p *tab) click(text string) {
	p.t.Helper()
	find := fmt.Sprintf(`[...document.querySelectorAll("a, button, summary")].find((e) => e.innerText.trim() === %q)`, text)
	p.await("a button "+strconv.Quote(text), find)
	p.do(chromedp.Evaluate[chromedp.Void](find + `.click()`))
}

// fill types into a field.
func (p *tab) fill(name, value string) {
	p.t.Helper()
	p.await("a field "+name, fmt.Sprintf(`document.querySelector("main [name=%s]")`, name))
	p.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`{ const f = document.querySelector("main [name=%s]"); f.focus(); f.select?.() }`, name)), chromedp.KeyEvent(value))
}

// choose sets the value of a field without keys.
func (p *tab) choose(name, value string) {
	p.t.Helper()
	p.await("a field "+name, fmt.Sprintf(`document.querySelector("main [name=%s]")`, name))
	p.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`document.querySelector("main [name=%s]").value = %q`, name, value)))
}
