// Draws the charts of a page with uPlot. Their data is in the attribute data-chart; see page.Chart.
"use strict";
{
  const height = 140;
  // plots maps each element to its uPlot. zoom is the time range that the user has selected with the mouse.
  const plots = new Map();
  let zoom;
  // hidden holds the lines that the user has switched off, so that they stay off after a refresh.
  const hidden = new Set();

  // A canvas cannot use CSS variables, so they are resolved through an element.
  function color(name) {
    const probe = document.head.appendChild(document.createElement("meta"));
    probe.style.color = `var(--${name})`;
    const value = getComputedStyle(probe).color;
    probe.remove();
    return value;
  }

  function format(value, unit) {
    const isBinary = unit.startsWith("B");
    const prefixes = isBinary ? ["", "Ki", "Mi", "Gi", "Ti", "Pi"] : unit ? [""] : ["", "k", "M"];
    let i = 0;
    for (; value >= 1000 && i < prefixes.length - 1; i++) value /= isBinary ? 1024 : 1000;
    return Number(value.toPrecision(3)) + (unit ? " " : "") + prefixes[i] + unit;
  }

  function formatTime(seconds, options) {
    return new Date(1000 * seconds).toLocaleString([], { hourCycle: "h23", ...options });
  }
  const day = { month: "short", day: "numeric" }, clock = { hour: "2-digit", minute: "2-digit" };
  const exactClock = { ...clock, second: "2-digit" };

  function drawMarks(u, marks) {
    const { ctx, bbox } = u;
    ctx.save();
    ctx.setLineDash([3 * devicePixelRatio]);
    ctx.lineWidth = devicePixelRatio;
    for (const m of marks) {
      const x = Math.round(u.valToPos(m.at, "x", true));
      if (x < bbox.left || x > bbox.left + bbox.width) continue;
      ctx.strokeStyle = color(m.warning ? "bad" : "edge");
      ctx.stroke(new Path2D(`M${x} ${bbox.top}v${bbox.height}`));
    }
    ctx.restore();
  }

  // shadeSteps shades the steps with the given indexes.
  function shadeSteps(u, indexes, start, step) {
    const { ctx, bbox } = u, area = new Path2D();
    const x = (i) => Math.round(Math.min(Math.max(u.valToPos(start + i * step, "x", true), bbox.left), bbox.left + bbox.width));
    for (const i of indexes) area.rect(x(i), bbox.top, x(i + 1) - x(i), bbox.height);
    ctx.save();
    ctx.globalAlpha = 0.16;
    ctx.fillStyle = color("attention");
    ctx.fill(area);
    ctx.restore();
  }

  function lineOptions(line, i, unit) {
    const stroke = color("series-" + i), values = line.values;
    // A value between two gaps has no line.
    const isolated = [...values.keys()].filter((n) => values[n] != null && values[n - 1] == null && values[n + 1] == null);
    return {
      label: line.label, stroke, width: 1.5, fill: stroke.replace(")", ", 0.1)"),
      points: { show: false, filter: isolated, fill: stroke, size: 5 },
      value: (u, v, _, index) => (index == null ? "" : v == null ? "no data" : format(v, unit)),
    };
  }

  function axisOptions(unit) {
    const line = { stroke: color("line"), width: 1 };
    const common = { stroke: color("muted"), font: "11px system-ui, sans-serif", grid: line, ticks: { show: false } };
    const times = (u, ticks, _, __, step) =>
      ticks.map((t) => formatTime(t, step >= 86400 ? day : step >= 60 ? clock : exactClock));
    const powersOfTwo = unit.startsWith("B") ? { incrs: Array.from({ length: 53 }, (_, i) => 2 ** i) } : {};
    return [
      { ...common, size: 22, space: 64, values: times },
      { ...common, ...powersOfTwo, size: unit ? 66 : 40, space: 22, values: (u, ticks) => ticks.map((v) => format(v, unit)) },
    ];
  }

  function plot(element) {
    const { unit, start, step, end, lines, partial = [], ...chart } = JSON.parse(element.dataset.chart), marks = chart.marks ?? [];
    const times = lines[0].values.map((_, i) => (end ? Math.min(start + i * step, end) : start + (i + 0.5) * step));
    const lineKey = (i) => element.getAttribute("aria-label") + i;
    const hoverFormat = step > 300 ? { ...day, ...clock } : step < 60 ? exactClock : clock;
    // The chart of the used space has a time range of its own.
    const isShared = unit !== "B";
    const note = Object.assign(document.createElement("p"), { className: "mark" });
    const nearCursor = (u) => marks.filter((m) => u.cursor.left >= 0 && Math.abs(u.valToPos(m.at, "x") - u.cursor.left) < 6);
    const notes = (u) => [...(partial.includes(u.cursor.idx) ? ["Incomplete: some nodes did not report."] : []),
      ...nearCursor(u).slice(0, 3).map((m) => m.text)];
    const u = new uPlot({
      width: element.clientWidth, height, padding: [8, 16, 0, 0], axes: axisOptions(unit),
      cursor: { y: false, drag: { x: isShared, setScale: false }, sync: { key: isShared ? "io" : "space" } },
      scales: {
        x: { range: (isShared && zoom) || [start, end ?? start + times.length * step] },
        y: { range: (u, min, max) => [0, max > 0 ? 1.1 * max : unit.startsWith("B") ? 2 ** 20 : 1] },
      },
      series: [{ value: (u, t) => (t == null ? "" : formatTime(t, hoverFormat)) },
        ...lines.map((line, i) => ({ ...lineOptions(line, i, unit), show: !hidden.has(lineKey(i)) }))],
      hooks: {
        drawClear: [(u) => shadeSteps(u, partial, start, step)],
        draw: [(u) => drawMarks(u, marks)],
        setSeries: [(u, i, { show }) => (show ? hidden.delete(lineKey(i - 1)) : hidden.add(lineKey(i - 1)))],
        setCursor: [(u) => { note.textContent = notes(u).join("\n"); }],
        setSelect: [({ select: { left, width }, posToVal }) => width > 8 && setZoom([left, left + width].map((x) => posToVal(x, "x")))],
      },
    }, [times, ...lines.map((line) => line.values)], element);
    u.over.append(note);
    u.over.addEventListener("dblclick", () => setZoom());
    return u;
  }

  function setZoom(range) {
    zoom = range;
    setTimeout(drawAll);
  }

  function drawAll() {
    const hovered = document.querySelector("[data-chart]:hover"), cursor = plots.get(hovered)?.cursor;
    for (const u of plots.values()) u.destroy();
    plots.clear();
    for (const element of document.querySelectorAll("[data-chart]")) {
      element.replaceChildren();
      plots.set(element, plot(element));
    }
    if (cursor) requestAnimationFrame(() => plots.get(hovered)?.setCursor(cursor, true, true));
    const zone = document.getElementById("time-zone");
    if (zone) zone.textContent = "Time zone: " + Intl.DateTimeFormat().resolvedOptions().timeZone;
    keepRange();
  }

  // keepRange passes the selected time range on to the pages of volumes, nodes and pools.
  function keepRange() {
    const range = new URLSearchParams(location.search).get("range");
    if (!range) return;
    for (const a of document.querySelectorAll('a:is([href^="/volumes/"], [href^="/nodes/"], [href^="/storage/"])')) {
      a.search ||= new URLSearchParams({ range });
    }
  }

  drawAll();
  document.addEventListener("refreshed", drawAll);
  addEventListener("resize", drawAll);
  matchMedia("(prefers-color-scheme: dark)").addEventListener("change", drawAll);
}
