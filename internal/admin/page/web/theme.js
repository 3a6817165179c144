// Runs before the first paint, so that the page does not flash in the wrong colours.
try {
  const chosen = localStorage.getItem('kzfast.theme');
  if (chosen) document.documentElement.dataset.theme = chosen;
} catch { /* storage is switched off: the system's colours */ }
