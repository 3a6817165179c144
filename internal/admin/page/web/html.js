// Preact with templates instead of a compiler. Values in a template are text, never markup.
import { h } from './lib/preact.js';
import htm from './lib/htm.js';

export { render, Fragment } from './lib/preact.js';
export { useEffect, useLayoutEffect, useMemo, useRef, useState } from './lib/hooks.js';
export const html = htm.bind(h);
