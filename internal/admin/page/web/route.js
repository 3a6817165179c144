// The address of what is shown: #/sessions?filter=user~ann. Links and the back button work.

import { useEffect, useState } from './html.js';

/** The address of a page from its parts and parameters; those without a value are left out. */
export function to(parts, params = {}) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    for (const v of [value].flat()) if (v) query.append(name, v);
  }
  const text = query.toString();
  return `#/${[parts].flat().map(encodeURIComponent).join('/')}${text && `?${text}`}`;
}

export function here() {
  const [where, query = ''] = location.hash.replace(/^#\/?/, '').split(/\?(.*)/s);
  const parts = where.split('/').filter(Boolean).map((p) => { try { return decodeURIComponent(p); } catch { return p; } });
  return { page: parts[0] ?? 'overview', name: parts[1] ?? '', query: new URLSearchParams(query), hash: location.hash };
}

export const go = (address) => { location.hash = address; };

/** Changes the address without a step for the back button, as while somebody types. */
export function amend(address) {
  history.replaceState(null, '', address);
  dispatchEvent(new HashChangeEvent('hashchange'));
}

export function useRoute() {
  const [route, set] = useState(here);
  useEffect(() => {
    const f = () => set(here());
    addEventListener('hashchange', f);
    return () => removeEventListener('hashchange', f);
  }, []);
  return route;
}
