// Keeps an open page up to date. When the controller reports a change, the page fetches itself again and
// applies the differences. Without this script, everything works except for these live updates.
"use strict";
const subject = document.body.dataset.live;
const banner = document.getElementById("banner");
let source, busy = false, refreshAgain = false, pollTimer, lastSubmit = 0;

// morph updates an element to match another element. It preserves the focus, the text selection
// and open details elements.
function morph(old, next) {
  if (old.isEqualNode(next)) return;
  if (old.nodeType !== 1 || next.nodeType !== 1 || old.nodeName !== next.nodeName || old.id !== next.id) {
    old.replaceWith(next);
    return;
  }
  for (const a of [...old.attributes]) {
    if (!next.hasAttribute(a.name) && !(a.name === "open" && old.nodeName === "DETAILS")) old.removeAttribute(a.name);
  }
  for (const a of next.attributes) {
    if (old.getAttribute(a.name) !== a.value) old.setAttribute(a.name, a.value);
  }
  if (old.dataset.chart) return; // charts.js owns its content
  const have = [...old.childNodes], want = [...next.childNodes];
  want.forEach((n, i) => (have[i] ? morph(have[i], n) : old.append(n)));
  have.slice(want.length).forEach((n) => n.remove());
}

function showBanner(text) {
  banner.textContent = text;
  banner.hidden = false;
}

// Polling is needed because progress and ages change without an event, and a connection can fail silently.
function pollLater(seconds) {
  clearTimeout(pollTimer);
  if (document.getElementById("performance")) seconds = Math.min(seconds, 10);
  pollTimer = setTimeout(refresh, 1000 * (document.querySelector("[data-progress]") ? 3 : seconds));
}

function setConnected(isConnected) {
  if (isConnected) banner.hidden = true;
  else if (banner.hidden) showBanner("Not connected to the controller since " + new Date().toLocaleTimeString() + ". This page may be out of date.");
  document.body.classList.toggle("stale", !isConnected);
  pollLater(isConnected ? 60 : 5);
}

async function refresh() {
  if (document.hidden) return;
  if (busy) { refreshAgain = true; return; }
  busy = true;
  try {
    const response = await fetch(location.href, { cache: "no-store", signal: AbortSignal.timeout(20000) });
    if ((response.ok || response.status === 404) && !response.redirected) {
      const page = new DOMParser().parseFromString(await response.text(), "text/html");
      document.title = page.title;
      document.body.dataset.seen = page.body.dataset.seen;
      const picked = new Set([...document.querySelectorAll(".pick :checked")].map((b) => b.value));
      morph(document.getElementById("main"), page.getElementById("main"));
      morph(document.getElementById("nav"), page.getElementById("nav"));
      // Rows may have moved, so restore the selection by name.
      for (const b of document.querySelectorAll("tbody .pick input")) b.checked = picked.has(b.value);
      localizeTimes();
      document.dispatchEvent(new Event("refreshed"));
      setConnected(true);
      // A browser does not reconnect a stream that received an error response, for example from a proxy.
      if (source.readyState === EventSource.CLOSED) listen();
    } else if (response.status === 401) {
      // Reloading shows the login form; the page has no input that could be lost.
      location.reload();
    } else {
      setConnected(false);
    }
  } catch { setConnected(false); }
  busy = false;
  if (refreshAgain) { refreshAgain = false; setTimeout(refresh, 1000); }
}

// A browser allows only a few connections to a host, so a hidden page closes its stream.
function listen() {
  source?.close();
  if (document.hidden) return;
  source = new EventSource("/web/events?about=" + encodeURIComponent(subject) + "&seen=" + document.body.dataset.seen);
  source.addEventListener("change", refresh);
  source.onopen = () => (banner.hidden ? pollLater(60) : refresh());
  source.onerror = () => setConnected(false);
}

function localizeTimes() {
  for (const t of document.querySelectorAll("time")) t.title = new Date(t.dateTime).toLocaleString();
}

// submitIfReachable submits a form only if the controller is reachable. Otherwise the browser's error page
// would replace the form, and the input would be lost.
async function submitIfReachable(e) {
  const form = e.target;
  if (form.method !== "post") return;
  if (form.dataset.checked) {
    delete form.dataset.checked;
    return;
  }
  e.preventDefault();
  // Ignore the second click of a double click, which would repeat the change.
  if (Date.now() - lastSubmit < 1000) return;
  lastSubmit = Date.now();
  try {
    await fetch("/health", { cache: "no-store" });
    form.dataset.checked = "yes";
    form.requestSubmit(e.submitter);
  } catch {
    lastSubmit = 0;
    showBanner("The controller is unreachable. Nothing was sent, and your input has been kept. Try again in a moment.");
  }
}

document.addEventListener("submit", submitIfReachable);
localizeTimes();
if (subject) {
  listen();
  document.addEventListener("visibilitychange", () => { listen(); refresh(); });
}
