// Runs 24 SockJS sessions over each transport, and prints how many backends have served them: node sockjs_sessions.mjs URL
import SockJS from 'sockjs-client';

const messages = 4;

/**
 * Has some messages echoed, and returns the backend that has done so.
 * @param {string} transport
 * @returns {Promise<string>}
 */
function converse(transport) {
  return new Promise((resolve, reject) => {
    const socket = new SockJS(process.argv[2], null, { transports: [transport], timeout: 60_000 });
    let echoed = 0;
    socket.onopen = () => socket.send('0');
    socket.onclose = (e) => reject(new Error(`${transport}: closed with ${e.code} ${e.reason}`));
    socket.onmessage = (e) => {
      const [backend, number] = e.data.split(' ');
      if (Number(number) !== echoed++) {
        reject(new Error(`${transport}: got ${e.data}`));
      } else if (echoed < messages) {
        socket.send(String(echoed));
      } else {
        resolve(backend);
        socket.close();
      }
    };
  });
}

for (const transport of ['websocket', 'xhr-streaming', 'xhr-polling', 'eventsource']) {
  const backends = await Promise.all(Array.from({ length: 24 }, () => converse(transport)));
  console.log(`${transport}: ${new Set(backends).size} backends`);
}
