// The language in which the API and the shell filter sessions, with the words for it:
// user~ann is "User contains ann".

const TEXT = ['=', '!=', '~', '!~', '^=', '$=', '?', '!'];
const NUMBER = ['>', '>=', '<', '<=', '=', '!='];
const FLAG = ['?', '!'];

/** @typedef {Record<string, { name: string, ops: string[], hint?: string, values?: Record<string, string> }>} Fields */

/** @type {Fields} */
export const FIELDS = {
  user: { name: 'User', ops: TEXT },
  client: { name: 'Client address', ops: ['=', '!=', '^=', '~'], hint: '10.1.2.3 or 10.1.0.0/16' },
  service: { name: 'Service', ops: TEXT },
  member: { name: 'Member', ops: ['=', '!='] },
  transport: { name: 'Transport', ops: ['=', '!='], values: { ws: 'WebSocket', wse: 'emulation', sse: 'event stream', http: 'HTTP', tcp: 'TCP', udp: 'UDP', relay: 'relay' } },
  type: { name: 'Service type', ops: TEXT },
  age: { name: 'Age', ops: ['>', '<'], hint: '30s, 10m or 2h' },
  idle: { name: 'Idle time', ops: ['>', '<'], hint: '30s, 10m or 2h' },
  absent: { name: 'Absent for', ops: ['>', '<'], hint: '0s, 10s or 1m' },
  bytesIn: { name: 'Bytes in', ops: NUMBER, hint: '200, 10k or 1.5M' },
  bytesOut: { name: 'Bytes out', ops: NUMBER, hint: '200, 10k or 1.5M' },
  messagesIn: { name: 'Messages in', ops: NUMBER, hint: '1000 or 10k' },
  messagesOut: { name: 'Messages out', ops: NUMBER, hint: '1000 or 10k' },
  balanced: { name: 'Sent by a balancer', ops: FLAG },
  closing: { name: 'Closing', ops: FLAG },
  id: { name: 'ID', ops: NUMBER },
};

const OF_OPEN_SESSIONS = ['idle', 'absent', 'closing', 'age'];
const recorded = Object.fromEntries(Object.entries(FIELDS).filter(([name]) => !OF_OPEN_SESSIONS.includes(name)));

/** @type {Record<string, string>} The cause drain covers all the ways in which the gateway sends clients away. */
const CAUSES = {
  ...Object.fromEntries(['closed', 'lost', 'protocol', 'unreachable', 'idle', 'kicked', 'limit', 'slow', 'auth', 'error'].map((cause) => [cause, cause])),
  drain: 'drain / stop / rebalancing',
};

/** @type {Fields} */
export const CLOSED_FIELDS = {
  ...recorded,
  closedBy: { name: 'Closed by', ops: ['=', '!='], values: { client: 'client', backend: 'backend', gateway: 'gateway', member: 'other member', unknown: 'unknown' } },
  code: { name: 'Code', ops: ['=', '!=', '>=', '<='], hint: '1006 or 4008' },
  codeUnknown: { name: 'Code is unknown', ops: FLAG },
  reason: { name: 'Reason', ops: TEXT },
  cause: { name: 'Cause', ops: ['=', '!='], values: CAUSES },
  backend: { name: 'Backend', ops: ['=', '!=', '~'], hint: '10.1.2.3 or 10.1.2.3:8080' },
};
const ALL_FIELDS = { ...FIELDS, ...CLOSED_FIELDS };

/** @type {Record<string, string>} */
const WORDS = {
  '=': 'is', '!=': 'is not', '~': 'contains', '!~': 'does not contain', '^=': 'starts with', '$=': 'ends with',
  '>': 'more than', '>=': 'at least', '<': 'less than', '<=': 'at most', '?': 'is set', '!': 'is not set',
};
/** @type {Record<string, string>} */
const FLAG_WORDS = { '?': 'yes', '!': 'no' };

/** @param {string} op @param {string} field */
export const wordOf = (op, field) => (ALL_FIELDS[field]?.ops === FLAG ? FLAG_WORDS : WORDS)[op];
/** @param {string} op */
export const needsValue = (op) => op !== '?' && op !== '!';

/** @param {{ field: string, op: string, value: string }} condition */
export const write = ({ field, op, value }) => (op === '!' ? `!${field}` : op === '?' ? `${field}?` : field + op + value);

/** Takes a condition apart; null when it is none. @param {string} text */
export function read(text) {
  const parts = /^!([a-zA-Z]+)$/.exec(text);
  if (parts) return { field: parts[1], op: '!', value: '' };
  const [, field, op, value] = /^([a-zA-Z]+)(\?|!=|<=|>=|!~|\^=|\$=|=|<|>|~)(.*)$/s.exec(text) ?? [];
  return field ? { field, op, value } : null;
}

/** A condition in words. @param {string} text @param {(id: string) => string} [member] */
export function say(text, member = (id) => id) {
  const c = read(text);
  if (!c) return text;
  const f = ALL_FIELDS[c.field];
  const value = c.field === 'member' ? member(c.value) : f?.values?.[c.value] ?? c.value;
  return `${f?.name ?? c.field} ${wordOf(c.op, c.field) ?? c.op}${needsValue(c.op) ? ` ${value || 'empty'}` : ''}`;
}
