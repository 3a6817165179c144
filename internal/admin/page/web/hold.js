// While somebody selects text to copy it, figures stand still: a text that changes would
// lose the selection.

let selecting = false;
const listeners = new Set();

export const held = () => selecting;
export const onHold = (f) => listeners.add(f);

document.addEventListener('selectionchange', () => {
  const s = document.getSelection();
  const now = s.type === 'Range' && !!document.querySelector('main')?.contains(s.anchorNode);
  if (now === selecting) return;
  selecting = now;
  for (const f of listeners) f();
});
