// kzfast.js sends many windows of messages at once, and prints the code of the close: node overtaken.js LIBRARY URI COUNT
const [library, uri, count] = process.argv.slice(2);
const { ReconnectingWebSocket } = await import(library);
const socket = new ReconnectingWebSocket(uri, { retry: false, heartbeat: 0, connectTimeout: 30000 });
socket.onopen = () => {
  for (let i = 0; i < Number(count); i++) socket.send(new Uint8Array(10000));
};
socket.onclose = (e) => console.log(`closed with ${e.code}`);
