// What reloads of the members and restarts of the back end cost this page. The terminal says when there was one.

import { $, el, millis } from './members.js';

const EVERY = 1000; // ms between two looks
/** @type {number[]} */
const losses = []; // when sockets were lost, as the page's clock has it
let open = 0;
/** @type {{reloads: number, restarts: number, to: number} | null} */
let last = null; // what was seen last; changes before the page do not count
let reloads = 0;
let restarts = 0;
let lost = 0;

export function socketOpened() {
  open++;
  draw();
}

/**
 * A socket that was open is closed.
 * @param {boolean} broken the page did not close it
 */
export function socketClosed(broken) {
  open--;
  if (broken) losses.push(Date.now());
  draw();
}

/** @param {import('./timeline.js').Timeline} timeline where changes are told */
export function watchChanges(timeline) {
  setInterval(() => look(timeline).catch(() => {}), EVERY); // a member may be dead
}

/** @param {import('./timeline.js').Timeline} timeline the same */
async function look(timeline) {
  const answer = await fetch('changes.json', { cache: 'no-store' });
  const now = await answer.json();
  const before = last;
  last = now;
  if (before === null || before.to === now.to) return;
  const cost = losses.filter((t) => t >= now.from && t <= now.to).length;
  const reloaded = now.reloads > before.reloads;
  reloads += now.reloads - before.reloads;
  restarts += now.restarts - before.restarts;
  lost += cost;
  $('pause').textContent = millis(now.pause);
  if (now.failed) timeline.note('reload failed; see the terminal');
  else timeline.note(`${reloaded ? 'members reloaded' : 'backend restarted'}, `, el('strong', '', `${cost} socket${cost === 1 ? '' : 's'} lost`), `, pause ${millis(now.pause)}`);
  draw();
}

function draw() {
  $('sockets-open').textContent = open;
  $('reloads').textContent = reloads;
  $('restarts').textContent = restarts;
  $('sockets-lost').textContent = lost;
  $('sockets-lost').className = lost ? 'bad' : '';
}
