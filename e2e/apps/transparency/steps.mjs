// What Node and the page share: the runner, and stream readers as people write them by hand.

/** Runs the steps in order, and returns the fields that each returned, or its error. */
export async function runSteps(steps) {
  const results = {};
  for (const [name, step] of Object.entries(steps)) {
    let timer;
    const stalled = new Promise((_, reject) => { timer = setTimeout(reject, 45000, new Error('stalled')); });
    results[name] = await Promise.race([step(), stalled]).catch((error) => ({ error: String(error) }));
    clearTimeout(timer);
  }
  return results;
}

async function read(url, separator, parse) {
  const response = await fetch(url, { method: 'POST', body: '{}' });
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  let rest = '';
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    const parts = (rest + chunk.value).split(separator);
    rest = parts.pop();
    text += parts.map(parse).join('');
  }
  return { text, rest };
}

const data = (part) => (part === '' || part.startsWith(':') ? '' : JSON.parse(part.slice('data: '.length)).text);

export const naiveReaders = (origin) => ({
  'block reader': () => read(`${origin}/api/streams/tokens/blocks`, '\n\n', data),
  'block reader with comments': () => read(`${origin}/api/streams/comments/blocks`, '\n\n', data),
  'line reader': () => read(`${origin}/api/streams/comments/lines`, '\n', data),
  'NDJSON reader': () => read(`${origin}/api/streams/ndjson/`, '\n', (line) => JSON.parse(line).text),
});
