// A plain EventSource, whose numbers count up.

import { $ } from './members.js';

export function startFeed() {
  const feed = new EventSource('/feed');
  let last = 0;
  let missed = 0;
  let opened = 0;
  feed.onmessage = ({ data }) => {
    const n = Number(data);
    if (last && n > last) missed += n - last - 1; // a new back end begins with 1
    last = n;
    $('feed').textContent = `${n}, ${missed} missed, ${opened - 1} times lost and back`;
  };
  feed.onopen = () => opened++;
}
