// Clients of e2e/restarts: node crowd.js SOCKET_URL PAGE_URL SOCKETS
// Each line of the input has the addresses of the public host. Each line of the output is an event.
import { once } from 'node:events'
import http from 'node:http'
import { createInterface } from 'node:readline'
import WebSocket from 'ws'

const [socketURL, pageURL, sockets] = process.argv.slice(2)
const timeout = 10_000

let addresses = []
const input = createInterface({ input: process.stdin })
input.on('line', line => { addresses = line.split(' ') })
input.on('close', () => process.exit())
await once(input, 'line')

// Node tries the next address after a refused connection.
function lookup(_host, _options, callback) {
  addresses.push(addresses.shift())
  setImmediate(callback, null, addresses.map(address => ({ address, family: 4 })))
}

const note = (client, kind, detail) => console.log(JSON.stringify({ client, kind, detail }))
const later = fn => setTimeout(fn, 250 + 500 * Math.random())

function keepSocketOpen(client) {
  let isServed = false
  let cause
  const socket = new WebSocket(socketURL, { lookup, autoSelectFamily: true, handshakeTimeout: timeout })
  socket.on('message', backend => {
    isServed = true
    note(client, 'served', String(backend))
  })
  socket.on('error', error => { cause = error.code ?? error.message })
  socket.on('close', code => {
    note(client, isServed ? 'disconnected' : 'failed', cause ?? `close code ${code}`)
    later(() => keepSocketOpen(client))
  })
}

const agent = new http.Agent({ keepAlive: true, lookup, autoSelectFamily: true })

async function keepRequesting(client) {
  try {
    const [response] = await once(http.get(pageURL, { agent, signal: AbortSignal.timeout(timeout) }), 'response')
    const body = (await response.toArray()).join('')
    if (response.statusCode === 200) note(client, 'served', body)
    else note(client, 'failed', `status ${response.statusCode}`)
  } catch (error) {
    note(client, 'failed', error.code ?? error.message)
  }
  later(() => keepRequesting(client))
}

for (let i = 0; i < Number(sockets); i++) keepSocketOpen(`node-socket-${i}`)
keepRequesting('node-requests')
