// Charts with one line for each member, and small ones without axes.

import uPlot from './lib/uplot.js';
import { html, useEffect, useLayoutEffect, useMemo, useRef, useState } from './html.js';
import { Choice, Dot } from './parts.js';
import { byteRate, bytes, clock, count, percent, rate } from './format.js';
import { colourOf, isConnected, live, nameOf, show, useLive } from './live.js';
import { RANGES } from './history.js';

const HEIGHT = 190;

// Up to where an axis reaches at least, so that a quiet cluster does not look busy.
const LEAST = new Map([[count, 10], [rate, 5], [byteRate, 1000], [bytes, 1e6], [percent, 0.05]]);

// Between two marks of an axis lie 1, 2 or 5 times a power of ten; sessions are not halved.
const STEPS = Array.from({ length: 18 }, (_, i) => [1, 2, 5].map((n) => n * 10 ** (i - 3))).flat();
const WHOLE = STEPS.filter((n) => n >= 1);

// A canvas knows no variables of the style sheet: an element tells what they stand for.
const probe = document.createElement('i');
probe.hidden = true;
document.documentElement.append(probe);
function paint(colour) {
  probe.style.color = colour;
  return getComputedStyle(probe).color;
}

/** How far back charts look; one choice for all. */
export function Range() {
  const { history } = useLive();
  return html`<${Choice} label="Time shown" options=${RANGES.map((r) => [r.seconds, r.name])} value=${history.range.seconds}
    onChoose=${(s) => show(RANGES.find((r) => r.seconds === s))} />`;
}

/**
 * A chart of lines: name, member, values, dash. Without lines: one of figure for each
 * member. unit writes a value.
 */
export function Chart({ title, note, unit, figure, lines }) {
  const { history, cluster } = useLive();
  lines ??= cluster.members.filter((m) => m.state !== 'left').map((m) => ({ name: nameOf(m), member: m.id, values: history.line(figure, m.id) }));
  const from = history.from, times = history.times.slice(from);
  lines = lines.map((l) => ({ ...l, values: l.values.slice(from) }));
  const box = useRef(), plot = useRef(), [at, setAt] = useState(null);
  const shape = lines.map((l) => `${l.member} ${l.name}`).join('\n');
  useLayoutEffect(() => {
    const axis = { stroke: () => paint('var(--soft)'), grid: { stroke: () => paint('var(--line)'), width: 1 }, ticks: { show: false }, font: '12px system-ui, sans-serif' };
    const u = plot.current = new uPlot({
      width: box.current.clientWidth, height: HEIGHT, padding: [8, 28, 0, 0], legend: { show: false },
      cursor: { sync: { key: 'charts' }, y: false, points: { size: 7 }, drag: { x: false, y: false } },
      scales: { x: { time: true }, y: { range: (_, low, high) => [0, Math.max((high || 0) * 1.12, LEAST.get(unit))] } },
      axes: [
        { ...axis, space: 70, size: 26, values: (_, splits) => splits.map((s) => clock(s * 1000).replace(/^.*, /, '').slice(0, history.range.step > 1 ? 5 : 8)) },
        { ...axis, size: 62, space: 36, incrs: unit === count ? WHOLE : STEPS, values: (_, splits) => splits.map((v) => unit(v)) },
      ],
      series: [{}, ...lines.map((l) => ({ stroke: () => paint(colourOf(l.member)), width: 2, dash: l.dash, points: { show: false }, spanGaps: false }))],
      hooks: { setCursor: [(p) => setAt(p.cursor.left >= 0 ? p.cursor.idx : null)] },
    }, [times, ...lines.map((l) => l.values)], box.current);
    const resized = new ResizeObserver(([e]) => u.setSize({ width: Math.floor(e.contentRect.width), height: HEIGHT }));
    resized.observe(box.current);
    return () => { resized.disconnect(); u.destroy(); };
  }, [shape, history.range]);
  useEffect(() => { plot.current.setData([times, ...lines.map((l) => l.values)]); });
  const last = times.length - 1, i = Math.min(at ?? last, last);
  return html`
    <figure class="chart">
      <figcaption><strong>${title}</strong>${note && html`<span class="note">${note}</span>`}<span class="when">${at === null ? isConnected() ? 'now' : 'last update' : clock(times[i] * 1000)}</span></figcaption>
      <ul class="legend">${lines.map((l) => html`
        <li key=${`${l.member} ${l.name}`} class=${l.dash ? 'dashed' : ''}><${Dot} member=${l.member} />${l.name} <b>${unit(l.values[i] ?? (at === null ? l.values[i - 1] : null))}</b></li>`)}</ul>
      <div class="plot" ref=${box} role="img" aria-label=${`${title}, the last ${history.range.name}`}></div>
    </figure>`;
}

/** A line without axes, as tall as its place. */
export function Spark({ values, colour = 'var(--accent)' }) {
  const line = useMemo(() => {
    values = values.slice(live.history.from);
    const known = values.filter((v) => v !== null);
    if (known.length < 2) return null;
    const high = Math.max(...known) || 1, low = Math.min(...known, high * 0.6), n = values.length - 1;
    let d = '', start = null, open = false, end = 0;
    values.forEach((v, i) => {
      if (v === null) { open = false; return; }
      const x = ((100 * i) / n).toFixed(1), y = (27 - (24 * (v - low)) / (high - low || 1)).toFixed(1);
      d += `${open ? 'L' : 'M'}${x} ${y}`;
      open = true;
      start ??= x;
      end = x;
    });
    return { d, area: `${d.replaceAll('M', 'L').replace('L', 'M')}L${end} 30L${start} 30Z` };
  }, [live.heard, live.history]);
  return html`<svg class="spark" viewBox="0 0 100 30" preserveAspectRatio="none" aria-hidden="true" style=${{ '--c': colour }}>
    ${line && html`<path class="area" d=${line.area} /><path class="line" d=${line.d} vector-effect="non-scaling-stroke" />`}</svg>`;
}
