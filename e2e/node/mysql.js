// node mysql.js HOST PORT FALLBACK_HOST FALLBACK_PORT runs each line of its input as a query, and prints the first value
// of the result. Like many programs, it reconnects when the server has closed the connection, and dies of any other error.
import { createInterface } from 'node:readline';
import mysql from 'mysql2';

const [host, port, fallbackHost, fallbackPort] = process.argv.slice(2);

let connection = connect(host, port);

/** @param {string} host @param {string} port */
function connect(host, port) {
  const opened = mysql.createConnection({ host, port: Number(port), user: 'test', rowsAsArray: true });
  opened.on('error', (error) => {
    if (error.code !== 'PROTOCOL_CONNECTION_LOST') throw error;
    connection = connect(fallbackHost, fallbackPort);
  });
  return opened;
}

for await (const query of createInterface({ input: process.stdin })) {
  const [rows] = await connection.promise().query(query);
  console.log(String(rows[0][0]));
}
connection.end();
