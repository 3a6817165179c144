// Preact with templates instead of a compiler. Values in a template are text, never markup.
import { h, options } from './lib/preact.js';
import htm from './lib/htm.js';

export { render, Fragment } from './lib/preact.js';
export { useEffect, useLayoutEffect, useMemo, useRef, useState } from './lib/hooks.js';
export const html = htm.bind(h);

/** Control characters other than tabs and line feeds, and invisible ones such as those that reverse text. */
const UNPRINTABLE = /(?![\t\n])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** @param {string} text */
const printable = (text) => text.replace(UNPRINTABLE, '\uFFFD');

// Clients choose much of what the pages show. All text passes here on its way to the screen, while links and requests
// keep the original.
const nextHook = options.vnode;
options.vnode = (/** @type {{ type: unknown, props: any }} */ node) => {
  if (typeof node.props === 'string') node.props = printable(node.props);
  else if (typeof node.type === 'string') {
    for (const name of ['title', 'aria-label']) if (typeof node.props[name] === 'string') node.props[name] = printable(node.props[name]);
  }
  nextHook?.(node);
};
