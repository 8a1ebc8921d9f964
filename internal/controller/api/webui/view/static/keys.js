// Keys, the search as one types, and the selection of whole lists. Without this script the
// same is there by links, buttons and the page of the search.
"use strict";
const find = document.querySelector(".search input"), found = document.getElementById("found");
let leader = false, wait;

function row(step) {
  const rows = [...document.querySelectorAll("tbody .name a")], at = rows.indexOf(document.activeElement);
  rows[Math.max(0, Math.min(rows.length - 1, at + step))]?.focus();
}

const keys = {
  j: () => row(1),
  k: () => row(-1),
  x: () => document.activeElement.closest("tr")?.querySelector(".pick input")?.click(),
  "?": () => document.getElementById("keys").showModal(),
};
const pages = { o: "/", v: "/volumes", n: "/nodes", s: "/storage", g: "/groups", p: "/protection", a: "/activity" };

document.addEventListener("keydown", (e) => {
  const typing = /^(INPUT|SELECT|TEXTAREA)$/.test(e.target.nodeName) && e.target.type !== "checkbox";
  if (e.key === "Escape" && typing) {
    found.hidden = true;
    return e.target.blur();
  }
  const search = e.key === "k" && (e.ctrlKey || e.metaKey);
  if (!search && (typing || e.ctrlKey || e.metaKey || e.altKey)) return;
  const field = document.querySelector(`[data-key="${search ? "/" : CSS.escape(e.key)}"]`);
  if (leader && pages[e.key]) {
    location.href = pages[e.key];
  } else if (field) {
    field.focus();
    field.select();
    e.preventDefault();
  } else {
    keys[e.key]?.();
  }
  leader = e.key === "g" && !leader;
});

// The hits of the search's own page, below the field.
async function suggest() {
  const text = find.value.trim();
  const answer = text && (await fetch("/search?q=" + encodeURIComponent(text)).catch(() => null));
  if (text !== find.value.trim()) return;
  const hits = answer?.ok && new DOMParser().parseFromString(await answer.text(), "text/html").querySelector(".hits");
  found.replaceChildren(...(hits ? [hits] : []));
  found.hidden = !hits;
}

find.addEventListener("input", () => {
  clearTimeout(wait);
  wait = setTimeout(suggest, 150);
});
find.form.addEventListener("keydown", (e) => {
  const step = { ArrowDown: 1, ArrowUp: -1 }[e.key], stops = [find, ...found.querySelectorAll("a")];
  if (!step || found.hidden) return;
  e.preventDefault();
  stops[(stops.indexOf(document.activeElement) + step + stops.length) % stops.length].focus();
});
document.addEventListener("focusin", (e) => {
  if (!find.form.contains(e.target)) found.hidden = true;
});

document.addEventListener("change", (e) => {
  if (!("all" in e.target.dataset)) return;
  for (const b of e.target.closest("table").querySelectorAll("tbody .pick input")) b.checked = e.target.checked;
});
