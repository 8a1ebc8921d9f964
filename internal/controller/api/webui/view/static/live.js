// Keeps an open page as the cluster is: the controller says that something has changed,
// the page fetches itself anew and takes over what differs. Without this script
// everything works but for that.
"use strict";
const about = document.body.dataset.live;
const cut = document.getElementById("cut");
let source, busy = false, again = false, poll, sent = 0;

// take makes an element like another one and keeps what the user has: focus, marked
// text and opened details.
function take(old, now) {
  if (old.isEqualNode(now)) return;
  if (old.nodeType !== 1 || now.nodeType !== 1 || old.nodeName !== now.nodeName || old.id !== now.id) {
    old.replaceWith(now);
    return;
  }
  for (const a of [...old.attributes]) {
    if (!now.hasAttribute(a.name) && !(a.name === "open" && old.nodeName === "DETAILS")) old.removeAttribute(a.name);
  }
  for (const a of now.attributes) {
    if (old.getAttribute(a.name) !== a.value) old.setAttribute(a.name, a.value);
  }
  const have = [...old.childNodes], want = [...now.childNodes];
  want.forEach((n, i) => (have[i] ? take(have[i], n) : old.append(n)));
  have.slice(want.length).forEach((n) => n.remove());
}

function tell(words) {
  cut.textContent = words;
  cut.hidden = false;
}

// Progress and ages change without an event, and a connection can die without an error.
function pollLater(seconds) {
  clearTimeout(poll);
  poll = setTimeout(refresh, 1000 * (document.querySelector("[data-progress]") ? 3 : seconds));
}

function connected(yes) {
  if (yes) cut.hidden = true;
  else if (cut.hidden) tell("Not connected to the controller since " + new Date().toLocaleTimeString() + ". What you see may be old.");
  document.body.classList.toggle("old", !yes);
  pollLater(yes ? 60 : 5);
}

async function refresh() {
  if (document.hidden) return;
  if (busy) { again = true; return; }
  busy = true;
  try {
    const answer = await fetch(location.href, { cache: "no-store", signal: AbortSignal.timeout(20000) });
    if ((answer.ok || answer.status === 404) && !answer.redirected) {
      const page = new DOMParser().parseFromString(await answer.text(), "text/html");
      document.title = page.title;
      document.body.dataset.seen = page.body.dataset.seen;
      const picked = new Set([...document.querySelectorAll(".pick :checked")].map((b) => b.value));
      take(document.getElementById("main"), page.getElementById("main"));
      // Rows change places; what was selected is known by its name.
      for (const b of document.querySelectorAll("tbody .pick input")) b.checked = picked.has(b.value);
      local();
      connected(true);
      // A browser gives a stream up for good when it is answered with an error, as by a proxy.
      if (source.readyState === EventSource.CLOSED) listen();
    } else if (answer.status === 401) {
      // Loading the page asks for the login; nothing else is lost here.
      location.reload();
    } else {
      connected(false);
    }
  } catch { connected(false); }
  busy = false;
  if (again) { again = false; setTimeout(refresh, 1000); }
}

// A browser has few connections to one host: a page that nobody sees keeps none.
function listen() {
  source?.close();
  if (document.hidden) return;
  source = new EventSource("/web/events?about=" + encodeURIComponent(about) + "&seen=" + document.body.dataset.seen);
  source.addEventListener("change", refresh);
  source.onopen = () => (cut.hidden ? pollLater(60) : refresh());
  source.onerror = () => connected(false);
}

function local() {
  for (const t of document.querySelectorAll("time")) t.title = new Date(t.dateTime).toLocaleString();
}

// What was typed is sent only to a controller that is there: a browser's own page about a lost
// connection would take the form's place.
async function send(e) {
  const form = e.target;
  if (form.method !== "post") return;
  if (form.dataset.sure) {
    delete form.dataset.sure;
    return;
  }
  e.preventDefault();
  // The second of two quick clicks would make the change once more.
  if (Date.now() - sent < 1000) return;
  sent = Date.now();
  try {
    await fetch("/health", { cache: "no-store" });
    form.dataset.sure = "yes";
    form.requestSubmit(e.submitter);
  } catch {
    sent = 0;
    tell("The controller cannot be reached. Nothing was sent; what you typed stays here. Try again in a moment.");
  }
}

document.addEventListener("submit", send);
local();
if (about) {
  listen();
  document.addEventListener("visibilitychange", () => { listen(); refresh(); });
}
