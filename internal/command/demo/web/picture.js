// The members and the back end in the picture, there or lost.

import { $, clock } from './members.js';

const EVERY = 1000; // ms between two looks
const DOUBT = 3000; // ms for which this page may know better than the others that a member is lost
const since = {}; // when it was marked

/** Marks one as lost, or as there again. */
export function mark(name, lost) {
  const box = $(`box-${name}`);
  if (!box || box.classList.contains('lost') === lost) return;
  since[name] = performance.now();
  box.classList.toggle('lost', lost);
  const note = box.querySelector('.note');
  note.dataset.host ??= note.textContent;
  note.textContent = lost ? `lost ${clock()}` : note.dataset.host;
}

/** Follows what the terminal knows: a member that is there again may get no connection of this page. */
export function watchMembers() {
  setInterval(() => look().catch(() => {}), EVERY); // a member may be dead
}

async function look() {
  const answer = await fetch('lost.json', { cache: 'no-store' });
  const lost = await answer.json();
  for (const name of ['member-1', 'member-2', 'back-end']) {
    if (lost.includes(name) || !(performance.now() - since[name] < DOUBT)) mark(name, lost.includes(name));
  }
}
