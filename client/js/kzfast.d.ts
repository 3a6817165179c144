/** Where to connect: a URL, or a function that answers it for each attempt, such as one with a fresh token. */
export type Address = string | URL | (() => string | URL | Promise<string | URL>);

/** Subprotocols to offer, or a function that answers them for each attempt. */
export type Protocols = string | string[] | (() => string | string[] | Promise<string | string[]>);

/** Times are in milliseconds. */
export interface Options {
  protocols?: Protocols;
  /**
   * Whether to connect again; default true. With false the socket ends with its first
   * connection, for a library that makes its next socket itself. A function decides it after
   * each loss, and before a planned move to another member; undefined leaves it to us.
   */
  retry?: boolean | ((loss: Loss) => boolean | undefined);
  /** False for any other server, or a mock of one: the URL is used as it is, and open comes at once. */
  kzfast?: boolean;
  /** Constructor to use; default globalThis.WebSocket. On Node 20 pass the one of package 'ws'. */
  WebSocket?: new (url: string, protocols?: string | string[]) => any;
  /**
   * How many messages send() keeps while there is no connection. The default is 1000, except that an interrupted resumable
   * session keeps all that fit maxQueuedBytes. With 0, such a session does so too, but leaves none to the next one.
   */
  maxQueued?: number;
  /** How many bytes these may have; default 16 MiB. */
  maxQueuedBytes?: number;
  /**
   * A connection on which no bytes move for so long is replaced; the server is asked for
   * a sign of life after half of it. Default 4500; 0 turns it off. Servers other than
   * kzfast are not asked and not given up.
   */
  heartbeat?: number;
  /**
   * How long a silent connection without a resumable session stays in use while its replacement is not open.
   * Any sign of life cancels the replacement. Default 0: the connection is closed first.
   */
  replaceTimeout?: number;
  /**
   * How long a response may take. After a move, the old connection is read until its last message
   * sent is this old, and for at least a second. Default 10000.
   */
  responseTimeout?: number;
  /**
   * Whether to ask for a session that outlasts its connection; default true. It has an effect only at a
   * service with kz:client.grace: the socket then stays open while it reconnects, and loses no message.
   */
  resume?: boolean;
  /**
   * For one socket's handshake. The second retry has twice, later ones four times as long. If it is not set, the client
   * waits 3000, and up to 2 minutes while a gateway shows that it holds the handshake.
   */
  connectTimeout?: number;
  /** Retry n waits random(0, min(maxDelay, baseDelay * 2**n)); default 500. */
  baseDelay?: number;
  /** Default 30000. */
  maxDelay?: number;
  /** Bound of the first wait after an abrupt loss (1006); default 1000. */
  lossDelay?: number;
  /**
   * Open for so long, a connection makes n start at 0 again; default 5000. So does
   * any that brought a message and was closed with 1001, 1012 or 1013, up to five in a row.
   */
  stableAfter?: number;
  /** Redirects followed in one attempt; default 5. */
  maxRedirects?: number;
  /**
   * With the package 'ws', an HTTP redirect that may lead to a login page on another host is not followed with
   * subprotocols, headers of yours or a query. Return true to follow it anyway. Balancers do not need this.
   */
  trustRedirect?: (to: URL) => boolean;
  /** A server silent for so long after the handshake counts as open; default 3000. */
  directiveTimeout?: number;
  /** For tests. */
  clock?: Partial<Clock>;
}

/** The end of a connection, or of an attempt. */
export interface Loss {
  readonly code: number;
  readonly reason: string;
  /** What happens unless the function answers something else. */
  readonly willReconnect: boolean;
  /** Attempts since the last stable connection. */
  readonly attempt: number;
  /** True when the member asks us to go to another one. */
  readonly moved: boolean;
}

export interface Clock {
  setTimeout(fn: () => void, ms: number): unknown;
  clearTimeout(timer: any): void;
  now(): number;
  random(): number;
}

export interface OpenEvent extends Event {
  /** URL of the member that answers. */
  readonly member: string;
  readonly protocol: string;
  /** As in CloseEvent. */
  readonly moved: boolean;
}

/** Comes before each close event with code 1006. */
export interface ErrorEvent extends Event {
  readonly message: string;
}

/** A connection has ended, or could not be made. */
export interface CloseEvent extends Event {
  readonly code: number;
  readonly reason: string;
  readonly wasClean: boolean;
  /** False when the socket has ended for good. */
  readonly willReconnect: boolean;
  /** Time until the next attempt; null when there is none. */
  readonly delay: number | null;
  /**
   * True for a planned move to another member: the next connection stands already, send() goes
   * there, and an open event follows at once. What was sent before is still answered: do not repeat it.
   */
  readonly moved: boolean;
}

/**
 * Messages of a feed are missing here. All others come once and in order, also after a loss, if the
 * service is a broadcast with kz:resume.
 */
export interface GapEvent extends Event {
  /** For how long the client was away, in milliseconds; 0 when nobody knows. */
  readonly away: number;
}

export interface Events {
  open: OpenEvent;
  message: MessageEvent;
  error: ErrorEvent;
  close: CloseEvent;
  gap: GapEvent;
  /** The connection of a resumable session is lost. The socket stays open, and send() queues. */
  interrupted: Event;
  /** The session continues on a new connection. */
  resumed: Event;
}

export type Listener<E> = ((event: E) => void) | { handleEvent(event: E): void } | null;
export type ListenerOptions = boolean | { capture?: boolean; once?: boolean; passive?: boolean; signal?: AbortSignal };

/**
 * A WebSocket that connects again to its URL after close codes 1001, 1005, 1006 and
 * 1011 to 1014, and after 1008 when a function answers the URL or the subprotocols. It ends
 * for good after close(), any other code, an HTTP status below 500 other than 408, 425 and
 * 429 (with such a function, 401 and 403) where it can be seen, and a redirect that loops,
 * leads from wss to ws, or is one too many. The option retry changes that.
 */
export class ReconnectingWebSocket extends EventTarget {
  /** Connects at once. Throws on an invalid URL or subprotocol, or when there is no WebSocket. */
  constructor(url: Address, protocols?: Protocols, options?: Options);
  constructor(url: Address, options?: Options);

  static readonly CONNECTING: 0;
  static readonly OPEN: 1;
  static readonly CLOSING: 2;
  static readonly CLOSED: 3;
  readonly CONNECTING: 0;
  readonly OPEN: 1;
  readonly CLOSING: 2;
  readonly CLOSED: 3;

  // Read as any, so that this can be given where a WebSocket is expected.
  get onopen(): ((event: any) => void) | null;
  set onopen(handler: ((event: OpenEvent) => void) | null);
  get onmessage(): ((event: any) => void) | null;
  set onmessage(handler: ((event: MessageEvent) => void) | null);
  get onerror(): ((event: any) => void) | null;
  set onerror(handler: ((event: ErrorEvent) => void) | null);
  get onclose(): ((event: any) => void) | null;
  set onclose(handler: ((event: CloseEvent) => void) | null);
  get ongap(): ((event: any) => void) | null;
  set ongap(handler: ((event: GapEvent) => void) | null);
  oninterrupted: ((event: Event) => void) | null;
  onresumed: ((event: Event) => void) | null;

  /** CONNECTING also between two connections, CLOSED only when there will be no other. */
  readonly readyState: 0 | 1 | 3;
  /** The URL that every attempt begins with; '' until a function has answered it. */
  readonly url: string;
  /** URL of the member that answers, null unless open. */
  readonly member: string | null;
  readonly protocol: string;
  readonly extensions: string;
  /** Bytes that have not left yet, those kept for the next connection included. */
  readonly bufferedAmount: number;
  /** Default 'blob', as with WebSocket. */
  binaryType: 'blob' | 'arraybuffer';

  /**
   * Sends on the open connection, or keeps the data for the next one, where it follows what
   * the open event's listeners send. False when it is dropped: after the end, or with maxQueued or maxQueuedBytes kept.
   */
  send(data: string | ArrayBuffer | ArrayBufferView | Blob): boolean;
  /**
   * Ends the socket for good. The close event follows when the server has answered, after 3 s
   * at most. Package ws and Deno deliver messages until then, browsers do not.
   *
   * If messages were sent to a gateway, its answer confirms their delivery. The client then waits
   * 40 s, or as long as the runtime allows, and reports 1006 if no answer comes.
   */
  close(code?: number, reason?: string): void;
  /** Gives up the connection, or the wait for one, and connects at once; after the end, too. */
  reconnect(code?: number, reason?: string): void;

  addEventListener<K extends keyof Events>(type: K, listener: Listener<Events[K]>, options?: ListenerOptions): void;
  addEventListener(type: string, listener: Listener<Event>, options?: ListenerOptions): void;
  removeEventListener<K extends keyof Events>(type: K, listener: Listener<Events[K]>, options?: ListenerOptions): void;
  removeEventListener(type: string, listener: Listener<Event>, options?: ListenerOptions): void;
}

/** Those of Options, with other defaults: stableAfter 60000, connectTimeout 10000. */
export interface ClientOptions extends Omit<Options, 'maxQueued' | 'maxQueuedBytes' | 'heartbeat' | 'replaceTimeout' | 'responseTimeout'> {
  /** How binary messages are delivered; default 'arraybuffer'. */
  binaryType?: 'arraybuffer' | 'blob' | 'nodebuffer';
  onstate?: ((event: StateEvent) => void) | null;
  onopen?: ((event: OpenEvent) => void) | null;
  onmessage?: ((event: { data: any }) => void) | null;
  onclose?: ((event: CloseInfo) => void) | null;
}

export type State = 'connecting' | 'open' | 'waiting' | 'closed';

/** Which fields are present depends on the state. */
export interface StateEvent {
  state: State;
  /** The original URI. */
  uri: string;
  /** connecting: attempts since the last stable connection. */
  attempt?: number;
  /** open: URI of the member that answers. */
  member?: string;
  /** waiting: time until the next attempt. */
  delay?: number;
  /** waiting, closed: why. */
  code?: number;
  reason?: string;
}

export interface CloseInfo {
  code: number;
  reason: string;
  /** False when the client has ended for good. */
  willReconnect: boolean;
}

/** What older programs use: a ReconnectingWebSocket that tells each change of state, and keeps nothing that is sent without a connection. */
export class Client {
  /** Connects at once. Throws on an invalid URI or when there is no WebSocket. */
  constructor(uri: string | URL, options?: ClientOptions);
  onstate: ((event: StateEvent) => void) | null;
  get onopen(): ((event: any) => void) | null;
  set onopen(handler: ((event: OpenEvent) => void) | null);
  onmessage: ((event: { data: any }) => void) | null;
  onclose: ((event: CloseInfo) => void) | null;
  readonly state: State;
  readonly member: string | null;
  readonly uri: string;
  readonly protocol: string;
  readonly bufferedAmount: number;
  /** False, and the data is dropped, unless open. */
  send(data: string | ArrayBuffer | ArrayBufferView | Blob): boolean;
  /** Ends the client for good; onclose is called before it returns. */
  close(code?: number, reason?: string): void;
}

/** Times are in milliseconds. */
export interface FetchOptions {
  /** What sends the requests; default globalThis.fetch. */
  fetch?: typeof globalThis.fetch;
  /** After so long a silence a new connection is tried, while the old one stays in use; default 15000, 0 for never. */
  silence?: number;
  /** For the first attempt to continue a stream; later ones get up to eight times as long. Default 3000. */
  connectTimeout?: number;
}

/**
 * The standard fetch, except that a streamed response from a service with kz:client.grace continues after a lost
 * connection. A stream that cannot be continued fails, and its request is not repeated. An abort, or leaving the page for good,
 * reaches the backend at once. docs/reference/streamed-responses.md lists the differences from the standard fetch.
 */
export const fetch: typeof globalThis.fetch;

/** Returns such a fetch with other options. */
export function createFetch(options?: FetchOptions): typeof globalThis.fetch;
