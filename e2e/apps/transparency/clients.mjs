// The official clients, each pointed at the test's backend.
import Anthropic from '@anthropic-ai/sdk';
import { GoogleGenAI } from '@google/genai';
import { GoogleGenerativeAI } from '@google/generative-ai';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import { ToolListChangedNotificationSchema } from '@modelcontextprotocol/sdk/types.js';
import OpenAI from 'openai';
import { io } from 'socket.io-client';
import { fetch as resumingFetch } from '../../../client/js/kzfast.js';

const apiKey = 'none';
const model = 'mock';
const messages = [{ role: 'user', content: 'Hello.' }];

async function collect(stream, textOf) {
  const tokens = [];
  for await (const chunk of stream) tokens.push(textOf(chunk));
  return { tokens, text: tokens.join('') };
}

async function openAI(baseURL, fetch) {
  const stream = await new OpenAI({ baseURL, apiKey, fetch }).chat.completions.create({ model, messages, stream: true });
  return collect(stream, (chunk) => chunk.choices[0].delta.content);
}

async function anthropic(baseURL) {
  const stream = new Anthropic({ baseURL, apiKey }).messages.stream({ model, messages, max_tokens: 10 });
  return { ...await collect(stream, (event) => event.delta?.text), message: await stream.finalMessage() };
}

async function genAI(baseUrl) {
  const { models } = new GoogleGenAI({ apiKey, vertexai: false, httpOptions: { baseUrl } });
  return collect(await models.generateContentStream({ model, contents: 'Hello.' }), (chunk) => chunk.text);
}

async function generativeAI(baseUrl) {
  const { stream, response } = await new GoogleGenerativeAI(apiKey).getGenerativeModel({ model }, { baseUrl }).generateContentStream('Hello.');
  const [collected, message] = await Promise.all([collect(stream, (chunk) => chunk.text()), response]);
  return { ...collected, message };
}

async function mcp(url) {
  let opened;
  const listening = new Promise((resolve) => { opened = resolve; });
  const transport = new StreamableHTTPClientTransport(new URL(url), {
    fetch: (input, init) => fetch(input, init).finally(() => init.method === 'GET' && opened()),
  });
  const client = new Client({ name: 'test', version: '1' });
  const errors = [];
  client.onerror = (error) => errors.push(String(error));
  const notified = new Promise((resolve) => client.setNotificationHandler(ToolListChangedNotificationSchema, resolve));
  try {
    await client.connect(transport);
    await listening; // the server drops notifications until their stream is open
    const progress = [];
    return {
      unknown: await client.listPrompts().catch(String),
      tools: await client.listTools(),
      result: await client.callTool({ name: 'work' }, undefined, { onprogress: (p) => progress.push(p.progress) }),
      notification: await client.callTool({ name: 'announce' }).then(() => notified),
      progress,
      errors: [...errors],
    };
  } finally {
    await client.close();
  }
}

async function socketIO(origin, name, transports) {
  const socket = io(origin, {
    path: '/api/socket.io', transports, query: { name }, auth: { user: 'zoe' }, extraHeaders: { Origin: origin },
    forceNew: true, reconnection: false, timestampRequests: false,
  });
  try {
    const upgraded = transports.length > 1 && new Promise((resolve) => socket.io.engine.once('upgrade', resolve));
    await new Promise((resolve, reject) => socket.on('connect', resolve).on('connect_error', reject));
    const events = [];
    socket.on('said', (message) => events.push(message));
    await socket.emitWithAck('say', 'one '.repeat(500));
    await upgraded;
    await socket.emitWithAck('say', Buffer.from([0, 2, 255]));
    return { server: await socket.emitWithAck('say', 'three'), events, transport: socket.io.engine.transport.name };
  } finally {
    socket.close();
  }
}

export const clients = (origin) => ({
  OpenAI: () => openAI(`${origin}/api/streams/openai/v1`),
  'OpenAI with our fetch': () => openAI(`${origin}/api/streams/openai/kzfast`, resumingFetch),
  Anthropic: () => anthropic(`${origin}/api/streams/anthropic`),
  'Google GenAI': () => genAI(`${origin}/api/streams/gemini/genai`),
  'Google Generative AI': () => generativeAI(`${origin}/api/streams/gemini/generative-ai`),
  MCP: () => mcp(`${origin}/api/mcp`),
  'Socket.IO polling': () => socketIO(origin, 'polling', ['polling']),
  'Socket.IO WebSocket': () => socketIO(origin, 'websocket', ['websocket']),
  'Socket.IO upgrading': () => socketIO(origin, 'upgrading', ['polling', 'websocket']),
});
