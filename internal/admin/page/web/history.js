// What every member counted in the last minutes, hours or day, at equal distances.

export const RANGES = [
  { seconds: 300, step: 1, name: '5 minutes' },
  { seconds: 3600, step: 10, name: '1 hour' },
  { seconds: 86400, step: 60, name: '24 hours' },
];

const GAP = 5; // steps

export const FIGURES = [
  'sessions', 'opened', 'requests', 'redirects', 'refused', 'bytesIn', 'bytesOut', 'messagesIn', 'messagesOut',
  'handshakeP99', 'cpu', 'memory', 'loopLag', 'connections', 'queuedBytes', 'newSessions', 'serverErrors',
];

// bridge closes a gap of a few steps before the last value: a message that came late, or
// figures that stood still, are no outage.
function bridge(line, end) {
  let from = end - 1;
  while (line[from] === null && end - from <= GAP) from--;
  if (line[from] === undefined || line[from] === null) return;
  for (let i = from + 1; i < end; i++) line[i] = line[from] + ((line[end] - line[from]) * (i - from)) / (end - from);
}

export class History {
  #lines = new Map(); // by figure and member: values as long as times
  #last; // number of the step that times ends with
  #samples = 0; // that the last values are the means of
  #begin = Infinity; // time of the first value

  constructor(range, now) {
    this.range = range;
    const n = range.seconds / range.step;
    this.#last = Math.floor(now / 1000 / range.step);
    this.times = Array.from({ length: n }, (_, i) => (this.#last - n + 1 + i) * range.step);
  }

  line(figure, member) {
    const key = `${figure} ${member}`;
    let values = this.#lines.get(key);
    if (!values) this.#lines.set(key, values = new Array(this.times.length).fill(null));
    return values;
  }

  /** Takes the answer of the API. */
  load(series) {
    for (const s of series) {
      const line = this.line(s.figure, s.member);
      const first = Math.round((Date.parse(s.start) / 1000 - this.times[0]) / this.range.step);
      const known = s.values.findIndex((v) => v !== null);
      if (known >= 0) this.#begin = Math.min(this.#begin, this.times[0] + (first + known) * this.range.step);
      s.values.forEach((v, i) => { if (first + i >= 0 && first + i < line.length) line[first + i] = v; });
    }
  }

  /** The step that charts begin with: a cluster that has just started fills them all the same. */
  get from() {
    const n = this.times.length;
    return Math.max(0, Math.min(Math.round((this.#begin - this.times[0]) / this.range.step), n - n / 5));
  }

  /** The last value, if it is not old. */
  recent(figure, member) {
    return this.line(figure, member).slice(-GAP).findLast((v) => v !== null) ?? null;
  }

  /** How many steps have a value. */
  known() {
    return this.times.filter((_, i) => [...this.#lines.values()].some((l) => l[i] !== null)).length;
  }

  /** Takes the present values: those of one step become their mean. */
  add(now, values) {
    const step = Math.floor(now / 1000 / this.range.step);
    for (; this.#last < step; this.#last++) {
      this.times.push((this.#last + 1) * this.range.step);
      this.times.shift();
      for (const line of this.#lines.values()) { line.push(null); line.shift(); }
      this.#samples = 0;
    }
    this.#samples++;
    this.#begin = Math.min(this.#begin, this.times.at(-1));
    for (const [member, figures] of values) {
      for (const [figure, v] of Object.entries(figures)) {
        if (v === null) continue;
        const line = this.line(figure, member), end = line.length - 1;
        line[end] = line[end] === null ? v : line[end] + (v - line[end]) / this.#samples;
        bridge(line, end);
      }
    }
  }

  /** The sum of all members; null where none is known. */
  sum(figures, members) {
    const lines = members.flatMap((m) => figures.map((f) => this.line(f, m)));
    return this.times.map((_, i) => lines.reduce((sum, l) => (l[i] === null ? sum : (sum ?? 0) + l[i]), null));
  }

  /** The largest value of all members. */
  max(figure, members) {
    const lines = members.map((m) => this.line(figure, m));
    return this.times.map((_, i) => lines.reduce((max, l) => (l[i] === null ? max : Math.max(max ?? 0, l[i])), null));
  }
}
