// What the frame says of the connection to the cluster, and of the age of the data.

import { html, useEffect, useState } from './html.js';
import { clock, span } from './format.js';
import { held } from './hold.js';
import { isConnected, live, nameOf, useLive } from './live.js';
import { sentence } from './parts.js';

/** @typedef {{ link: string, trouble?: { message: string, detail?: string } }} Live */

const serving = () => nameOf(live.cluster.members.find((/** @type {{ self: boolean }} */ m) => m.self) ?? { id: '' });

/** Shows whether the data is live, and which member serves it. */
export function Link() {
  const link = useLive((/** @type {Live} */ l) => l.link), member = useLive(serving), isHeld = useLive(held);
  const [tone, word, note] = link === 'cut' ? ['bad', 'Disconnected']
    : !isConnected() ? ['off', 'Connecting']
      : isHeld ? ['off', `Paused at ${clock(live.updated)}`, 'text is selected'] : ['good', 'Live', member];
  const title = isConnected() ? (isHeld ? 'Updates pause while text is selected' : `Served by ${member}`) : undefined;
  return html`<span id="link" class=${`live ${tone}`} data-test="link" data-state=${link} title=${title}><i></i>${word}<small>${note}</small></span>`;
}

/** The bar above every page while the connection is lost: the cause, the remedy and the age of the data. */
export function Cut() {
  const problem = useLive((/** @type {Live} */ l) => l.link === 'cut' && l.trouble);
  return problem && html`
    <div class="trouble cut" data-test="cut">
      <span role="status"><strong>${sentence(problem.message)}</strong> ${sentence(problem.detail)}</span>
      <p>Last updated at <time data-test="updated">${clock(live.updated)}</time>, <${Age} /> ago. The page keeps trying to reconnect.</p>
    </div>`;
}

function Age() {
  const [, redraw] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => redraw((/** @type {number} */ n) => n + 1), 1000);
    return () => clearInterval(timer);
  }, []);
  return span((Date.now() - live.updated) / 1000);
}
