// What both demos have in common: the list of what happened, and the form.

const log = document.getElementById('log');

/** Adds a line to the list. */
export function say(text) {
  const line = document.createElement('li');
  line.textContent = `${new Date().toLocaleTimeString()}  ${text}`;
  log.append(line);
  log.scrollTop = log.scrollHeight;
}

/** Calls send with the text of the form whenever it is submitted. */
export function onSend(send) {
  document.getElementById('form').addEventListener('submit', (event) => {
    event.preventDefault();
    send(document.getElementById('text').value);
  });
}
