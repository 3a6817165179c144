// Puts the panels of the demo page together.

import { Connection } from './connection.js';
import { Timeline } from './timeline.js';
import { startBare } from './bare.js';
import { watchChanges } from './changes.js';
import { startFeed } from './feed.js';
import { startMany } from './many.js';
import { $ } from './members.js';
import { watchMembers } from './picture.js';

const uri = `${location.protocol === 'https:' ? 'wss' : 'ws'}://${location.host}/count`;
for (const e of document.querySelectorAll('.public')) e.textContent = uri;
$('picture-balancer').textContent = location.host;
const timeline = new Timeline();
// Chromium opens the sockets to one address one after another: the visitor's
// own comes first.
const connection = new Connection(uri, timeline, () => startMany(uri));
startBare(uri);
startFeed();
watchMembers();
watchChanges(timeline);
for (const b of document.querySelectorAll('[data-key]')) b.addEventListener('click', () => connection.press(b.dataset.key));
