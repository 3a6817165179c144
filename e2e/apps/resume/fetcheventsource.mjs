// Prints the completion that a POST gets: node fetcheventsource.mjs ADDRESS
import library from '@microsoft/fetch-event-source';

// The library is written for pages.
globalThis.window = globalThis;
globalThis.document = new EventTarget();

await library.fetchEventSource(`http://${process.argv[2]}/v1/chat/completions`, {
  method: 'POST',
  body: '{}',
  onmessage({ data }) {
    if (data !== '') console.log(data === '[DONE]' ? 'done' : JSON.parse(data).choices[0].delta.content);
  },
});
