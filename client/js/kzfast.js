// A WebSocket that stays up: it finds its member through a balancer URI and
// comes back through that URI whenever the member is lost.
//
//   const socket = new ReconnectingWebSocket('wss://example.com/echo');
//   socket.onmessage = (event) => console.log(event.data);
//
// The balancer answers inside the opened socket, because browsers follow no
// redirect of a WebSocket handshake: the client adds ".kl=Y" to the query and
// reads U+F0FF "N" (stay), U+F0FF "R" uri (go there) or U+F0FF "R" (no member
// now) from the first message, text or binary.
//
// A page sees no pings, so the client also adds ".kh=WORD". A server that knows
// heartbeats says U+F0FF "H" WORD, and says it again whenever it is told so; any
// other server says nothing and is sent none. A page sees no part of a message either,
// so by ".kh=progress" it asks the server to report long ones; see Liveness.
//
// By ".kmove=WORD" it says that it can move: a server about to stop sends U+F0FF "M"
// WORD, and the client opens its next connection before it gives up this one.
//
// By ".kpos=STATE" it asks for the places in a feed, and comes back to the one it has. If the service
// names them, its first message is a mark: U+F0FF "P" WORD NAME. Later marks name the place of the
// message before them, and U+F0FF "G" WORD MILLISECONDS says that messages are missing.
//
// By ".kresume=WORD" it asks for a session that outlasts its connection; see Session. The function
// fetch does the same for an event stream; see Download.
//
// By ".kh=wait_TOKEN" it names its handshake, so that it can ask whether that is queued; see WaitProbe.

/** U+F0FF. Minifiers write an escape as the character itself, which a page without a charset misreads. */
const MARK = String.fromCharCode(...new Uint16Array([0xf0ff]));

/** Close codes after which the client connects again. */
const RETRY = new Set([1001, 1005, 1006, 1011, 1012, 1013, 1014]);

/** Close codes by which a server says that it goes and others stay. */
const PLANNED = new Set([1001, 1012, 1013]);

/** @param {number} code of a close event @returns {boolean} whether the connection or the backend was lost; Deno has 0 for 1006 */
const isLoss = (code) => code === 0 || code === 1006 || (code >= 1011 && code <= 1014);

/** @param {number} code of a close event @returns {boolean} whether an application may take it for a success */
const isRegular = (code) => code === 1000 || code === 1005 || code >= 3000;

/** How often in a row that is believed: a back end that is full also says something and goes. */
const MAX_BRIEF = 5;
const MAX_QUEUED = 1000; // messages kept without a session, unless maxQueued is set

const DEFAULTS = {
  WebSocket: undefined, // the one of the page or of Node
  clock: undefined,
  protocols: [],
  retry: true, // whether to connect again, or a function that decides it after each loss
  kzfast: true, // false for any other server
  maxQueued: undefined, // messages kept while there is no connection
  maxQueuedBytes: 16 << 20, // and their size
  maxRedirects: 5,
  trustRedirect: undefined, // a function that lets credentials follow what we would take for a redirect to a login page
  baseDelay: 500, // ms; the wait before retry n is random(0, min(maxDelay, baseDelay * 2**n))
  maxDelay: 30000,
  lossDelay: 1000, // upper bound of the first wait after an abrupt loss
  stableAfter: 5000, // an open time after which n starts at 0 again
  connectTimeout: undefined, // per socket, until its handshake is done; from the second retry on twice that, then four times
  directiveTimeout: 3000, // a server silent for so long after that speaks no directives
  heartbeat: 4500, // a server silent for so long is suspected; it is asked halfway
  replaceTimeout: 0, // how long a suspected connection without a session waits for its replacement
  responseTimeout: 10000, // after a move, the old connection is read until its last message sent is this old
  resume: true, // ask for a session that outlasts its connection
  moves: true, // the server may ask us to go to another member; false for Client alone
};

// Handshakes. Times are in ms.
const CONNECT_TIMEOUT = 3000; // unless connectTimeout is set; each sign that a member holds the handshake restarts it
const MAX_WAIT = 120000; // after which such signs count no more
const STALL = 200; // a timeout that fires later than this begins again
const MAX_STALLS = 2; // in a row
const PROBE_DELAY = 1000; // from a handshake to its first probe
const PROBE_PAUSE = 250; // between two probes
const MAX_PROBES = 8; // in a row that miss the handshake; a load balancer may send each to another member

const MAX_PATIENCE = 60000; // ms; the most that the heartbeat grows to, and how long that lasts at most
const SLOWEST_UPLOAD = 65536; // bytes in a quarter of a heartbeat, to a server that reports no progress
const SLOWEST_DOWNLOAD = 8192; // the same for an announced message
const MIN_BACKLOG = 16384; // of bufferedAmount; less may only be on its way to the kernel
const MAX_PROBE_INTERVAL = 16; // quarters of a heartbeat
const SILENT = { code: 1006, reason: 'server silent', willReconnect: true, moved: false };
const MOVED = { code: 1012, reason: 'moved', willReconnect: true, moved: true };

// How a move treats answers that are under way, in ms.
const REST_WITHIN = 1000; // the new connection waits so long for the old one to owe nothing
const LAST_WORDS = 1000; // the old one is heard for at least so long after the change
const FEED_WITHIN = 10000; // the new one has so long to say whether it resumes a feed
const MOVE_CHECK = 50;

// The new connection of a move has to last before it is used, because a backend may accept it and close it at once. Both
// times are within REST_WITHIN, so that a drain has no longer to wait.
const PROBATION = 500;
const BRIEF_PROBATION = 100; // if it has brought a message, so that few are delivered twice

// How long after a move a backend may still object to the client's second connection, in ms.
const SETTLE_TIME = 3000;

// How many attempts of a move a member may turn down because it has more than its share of clients.
const MAX_DEFERRALS = 10;

const CLOSING = 3000; // ms; how long a server may take for its last answers after close()
const CONFIRMING = 40000; // ms; the same if the answer confirms messages: a gateway gives a silent backend up to 35 s
const UNCONFIRMED = { code: 1006, reason: 'delivery not confirmed' };
const CLOSE_EVENT = 50; // ms; a close event that has not followed an error by then will not come

// Resumable sessions and streams. Times are in ms.
const MESSAGE_COST = 16; // what a message counts in the window besides its bytes
const EARLY_BYTES = 1 << 20; // kept of what is sent before the server has said whether it resumes sessions
const EARLY_TIME = 5000; // and for how long
const ACK_DELAY = 4000; // the gateway expects an acknowledgement within 5 s
const REPLY_TIME = 2000; // a server that is silent for so long after a return may know no returns
const RETURN_DELAY = 100; // the first backoff between two returns; it doubles up to MAX_RETURN_DELAY
const MAX_RETURN_DELAY = 2000;
const FIRST_ACK_DELAY = 20; // spares a response that arrives at once its acknowledgement
const MAX_ACK_FAILURES = 30; // in a row; a response is then not acknowledged until its next return
const MIN_ACK_WAIT = 30000; // of the gateway for an acknowledgement, unless the grace period is longer
const SILENCE = 15000; // ms without a byte of a response, after which a new connection is tried
const SMALL_BODY = 4096; // bytes up to which the gateway's copy of a complete response is not worth a request
const READ_AHEAD = 65536; // bytes; a short response completes even if nobody reads it
const EMPTY_BLOCK = [0, 0, 0, 0xff, 0xff]; // of deflate, with which a compressor flushes
const GZIP_SUFFIX = '; kz-coding=gzip'; // of Content-Type: the gateway has left the decoding to us

const CLOCK = {
  setTimeout: (fn, ms) => setTimeout(fn, ms),
  clearTimeout: (t) => clearTimeout(t),
  now: () => Date.now(),
  random: () => Math.random(),
};

export class ReconnectingWebSocket extends EventTarget {
  static CONNECTING = 0;
  static OPEN = 1;
  static CLOSING = 2;
  static CLOSED = 3;
  CONNECTING = 0;
  OPEN = 1;
  CLOSING = 2;
  CLOSED = 3;

  onopen = null;
  onmessage = null;
  onerror = null;
  onclose = null;
  ongap = null;
  oninterrupted = null;
  onresumed = null;

  #o;
  #clock;
  #source; // the URI, or a function that answers it for each attempt
  #protocols = []; // what is offered
  #origin = null; // what is dialled for it, an address
  #binaryType = 'blob';
  #queue = []; // what was sent without a connection
  #queued = 0; // its bytes
  #socket = null;
  #timer = null;
  #offline = null; // ends waiting for the browser to say that there is a network again
  #state = 'connecting'; // or 'open', 'waiting' for the next attempt, 'closed'
  #member = null;
  #visited = new Set();
  #retries = 0;
  #brief = 0; // connections since the last stable one that set #retries to 0
  #openedAt = 0;
  #minWait = 0;
  #returned = false; // from a member that did not take us, since the last connection
  #directed = true; // we ask to be sent to a member; else whoever answers serves us, or relays
  #isGateway = false; // a server has greeted us, so its answer to our Close confirms our messages
  #served = false; // the connection has carried a message to us
  #beat = null; // what server and client say to show that they live; null for never
  #liveness;
  #suspectedAt = null; // when #next began to replace a silent connection
  #word; // by which the server knows us
  #move; // what the server says when we are to move
  #owed = 0; // messages sent that have had no answer, if each has one; a guess that only keeps their order
  #lastSend = -Infinity; // time of the last message sent on this connection
  #next = null; // the client that opens the connection we move to
  #early = []; // what has come there
  #heir = null; // takes our messages, if we are the next one of another client
  #place = new Place((e) => { if (this.#state === 'open') this.#take(e); });
  #marks; // of this connection
  #retired = new Map(); // sockets that we have moved from and still read, with the timers that close them
  #moveTimer = null;
  #lastMove = -Infinity; // when a move was last under way
  #deferrals = 0; // that are left, if this client is the #next of another
  #isUrgent = false; // it replaces a connection whose member was leaving when it opened
  #farewell = null; // tells of the end after close(), at the latest when called
  #cookies = new Cookies();

  /** See kzfast.d.ts for the options. */
  constructor(url, options = {}, more = {}) {
    super();
    if (typeof options !== 'object' || Array.isArray(options)) options = { ...more, protocols: options };
    else options = { ...options, ...more };
    this.#o = options;
    for (const name in options) if (!(name in DEFAULTS)) console.warn(`kzfast: there is no option ${name}`);
    for (const name in DEFAULTS) this.#o[name] ??= DEFAULTS[name];
    if (!this.#o.kzfast) Object.assign(this.#o, { heartbeat: 0, resume: false });
    if (!this.#o.kzfast || !this.#o.retry) this.#o.moves = false;
    this.#clock = { ...CLOCK, ...options.clock };
    this.#o.WebSocket ??= globalThis.WebSocket;
    if (!this.#o.WebSocket) {
      throw new TypeError("no WebSocket here: pass { WebSocket } from the package 'ws'");
    }
    this.#liveness = new Liveness(this.#o.heartbeat);
    this.#word = word(this.#clock.random);
    this.#move = MARK + 'M' + this.#word;
    if (this.#o.heartbeat > 0) this.#beat = MARK + 'H' + this.#word;
    this.#directed = this.#o.kzfast;
    this.#source = url;
    if (typeof url !== 'function') this.#origin = this.#target(url, globalThis.location?.href);
    if (typeof this.#o.protocols !== 'function') this.#protocols = subprotocols(this.#o.protocols);
    if (!callsHandlers(this)) {
      for (const type of ['open', 'message', 'error', 'close', 'gap', 'interrupted', 'resumed']) this.addEventListener(type, (e) => this['on' + type]?.(e));
    }
    this.#wait(0, () => this.#start());
  }

  /** CONNECTING also between two connections, CLOSED only when there will be no other. */
  get readyState() { return { open: 1, closed: 3 }[this.#state] ?? 0; }

  /** The URI every attempt begins with; '' until a function has answered it. */
  get url() { return this.#origin?.name ?? ''; }

  /** URI of the member that answers, null unless open. */
  get member() { return this.#member; }

  get protocol() { return this.#socket?.protocol ?? ''; }

  get extensions() { return this.#socket?.extensions ?? ''; }

  get bufferedAmount() {
    return this.#queued + (this.#socket?.bufferedAmount ?? 0);
  }

  get binaryType() { return this.#binaryType; }

  set binaryType(type) {
    if (type !== 'blob' && type !== 'arraybuffer') return;
    this.#binaryType = type; // the socket has 'arraybuffer' always
  }

  /** Sends a string or binary data, or keeps it for the next connection. False when it is dropped. */
  send(data) {
    const bytes = size(data);
    if (this.#writable()) {
      if (this.#socket instanceof Session && !this.#socket.admits(bytes)) return false;
      this.#socket.send(data);
      this.#owed++;
      this.#lastSend = this.#clock.now();
      this.#liveness.noteSent(bytes);
      return true;
    }
    return this.#enqueue(data, this.#o.maxQueued ?? MAX_QUEUED);
  }

  #enqueue(data, maxCount) {
    const bytes = size(data);
    if (this.#state === 'closed' || this.#queue.length >= maxCount || this.#queued + bytes > this.#o.maxQueuedBytes) return false;
    this.#queue.push(copy(data));
    this.#queued += bytes;
    return true;
  }

  // reclaim keeps for the next connection what a session without a connection has never sent.
  #reclaim() {
    if (!(this.#socket instanceof Session)) return;
    const all = [...this.#socket.takeUnsent(), ...this.#queue];
    this.#queue = [];
    this.#queued = 0;
    for (const data of all) if (!this.#enqueue(data, this.#o.maxQueued ?? Infinity)) break;
  }

  // writable is false already when the server's close frame is here, and the close event is not.
  #writable() { return this.#state === 'open' && this.#socket?.readyState === 1; }

  // flush sends what was kept.
  #flush() {
    while (this.#writable() && this.#queue.length > 0) {
      const data = this.#queue.shift();
      this.#queued -= size(data);
      this.send(data);
    }
  }

  /** Ends the socket for good. A close event follows, after the last answers if the runtime delivers them. */
  close(code = 1000, reason = '') {
    if (this.#state === 'closed') return;
    checkClose(code, reason);
    const ws = this.#state === 'open' ? this.#socket : null;
    this.#flush(); // for a listener of the open event
    const failure = this.#queue.length > 0 && !ws ? UNCONFIRMED : null;
    this.#place.skip();
    ws?.close(code, reason);
    if (this.#state === 'closed') return; // a mock tells of the end before it returns
    this.#stop();
    let timer;
    const farewell = (end = { code, reason }) => {
      if (this.#farewell !== farewell) return;
      this.#farewell = null;
      this.#clock.clearTimeout(timer);
      if (ws) ws.onmessage = null;
      this.#ended(failure ?? end);
    };
    this.#farewell = farewell;
    if (!ws) return queueMicrotask(farewell);
    ws.onmessage = (e) => this.#late(e, this.#marks);
    const needsAnswer = (this.#isGateway || ws.hasBegun) && this.#lastSend > -Infinity;
    ws.onclose = (e) => {
      if (e?.failure || (ws.hasBegun && e?.code === 1006)) farewell(UNCONFIRMED);
      else if (!needsAnswer || e?.code === code) farewell();
      else if (isLoss(e?.code)) farewell(UNCONFIRMED);
      else farewell(ws.hasBegun ? e : undefined); // a session confirms only by our own code
    };
    const awaitAnswer = () => {
      const unsent = ws.bufferedAmount;
      timer = this.#clock.setTimeout(() => (ws.bufferedAmount < unsent ? awaitAnswer() : farewell(UNCONFIRMED)), CONFIRMING);
    };
    if (needsAnswer) awaitAnswer();
    else timer = this.#clock.setTimeout(() => farewell(), CLOSING);
  }

  /** Gives up the connection, or the wait for one, and connects at once; after the end, too. */
  reconnect(code = 1000, reason = '') {
    checkClose(code, reason);
    this.#place.skip();
    if (this.#o.maxQueued !== 0) this.#reclaim(); // else the old session is their only way
    if (this.#state === 'open') this.#socket.close(code, reason);
    const wasOpen = this.#state === 'open'; // still, but for a mock
    this.#farewell?.();
    this.#next?.close();
    this.#leave();
    this.#drop();
    this.#retries = this.#brief = 0;
    this.#state = 'waiting';
    this.#wait(0, () => this.#start());
    if (wasOpen) this.#ended({ code, reason, willReconnect: true, delay: 0 });
  }

  // start makes the next attempt; failed says why there was none to wait for since the last one.
  #start(failed) {
    this.#visited.clear();
    this.#minWait = 0;
    this.#state = 'connecting';
    this.#tell('attempt', { attempt: this.#retries, ...failed });
    if (this.#state === 'closed') return;
    if (!this.#renews()) return this.#dial(this.#target(this.#origin.href));
    const timer = this.#wait(this.#o.maxDelay, () => this.#lost(1006, 'no URL in time'));
    const mine = (fn) => (value) => { if (this.#timer === timer) fn(value); };
    this.#renew()
      .then(mine(([url, protocols]) => {
        this.#origin = this.#target(url, globalThis.location?.href);
        this.#protocols = subprotocols(protocols);
      }))
      .then(mine(() => this.#dial(this.#origin)), mine((e) => this.#lost(1006, `no URL: ${e?.message ?? e}`)));
  }

  /** @returns {Promise<[any, any]>} the URL and the subprotocols for the next attempt */
  #renew() {
    const ask = async (value) => (typeof value === 'function' ? value() : value);
    return Promise.all([ask(this.#source), ask(this.#o.protocols)]);
  }

  // renews reports whether the next attempt may have a new token.
  #renews() { return typeof this.#source === 'function' || typeof this.#o.protocols === 'function'; }

  get #probes() { return this.#o.kzfast && this.#o.connectTimeout === undefined && canProbe(this.#o.WebSocket); }

  #dial(url) {
    this.#visited.add(url.name);
    const limit = (this.#o.connectTimeout ?? CONNECT_TIMEOUT) * 2 ** Math.min(2, Math.max(0, this.#retries - 1));
    const restartTimeout = (stalls = 0) => {
      const due = this.#clock.now() + limit;
      this.#wait(limit, () => {
        // Timers run before input, so a busy process may not have read a sign of life. Those of a hidden page are always late.
        const hasStalled = this.#probes && this.#clock.now() - due > STALL && !globalThis.document?.hidden;
        if (hasStalled && stalls < MAX_STALLS) restartTimeout(stalls + 1);
        else this.#lost(1006, 'connect timeout');
      });
    };
    let ws;
    try {
      ws = this.#connect(url, this.#o.moves ? `${url.href}&.kpos=${this.#place.say()}` : url.href, this.#protocols, restartTimeout);
    } catch (e) {
      const reason = String(e?.message ?? e);
      if (!this.#return(1006, reason, true)) this.#finish(1006, reason);
      return;
    }
    const options = { ...this.#o, clock: this.#clock, patience: this.#liveness.patience };
    const socket = this.#o.resume ? new Session(ws, this.#word, options, (id) => this.#reconnectSession(id)) : ws;
    this.#socket = socket;
    const mine = this.#listen(socket, url);
    socket.onopen = mine(() => this.#wait(this.#directed ? this.#o.directiveTimeout : 0, () => this.#opened(url)));
    socket.onerror = mine((e) => this.#failed(ws, e?.message));
    // The package 'ws' shows the answer, and keeps no cookies; browsers do neither.
    ws.on?.('upgrade', (res) => this.#cookies.keep(url, res, this.#clock.now()));
    ws.on?.('unexpected-response', (req, res) => {
      const hasCredentials = sendsCredentials(req, url.href, this.#cookies.of(url, this.#clock.now()));
      this.#cookies.keep(url, res, this.#clock.now());
      mine(() => this.#refused(url, res, hasCredentials))();
      req.destroy();
    });
    restartTimeout();
  }

  /**
   * @param {ReturnType<typeof address>} url @param {string} href @param {string[]} protocols
   * @param {() => void} onHeld called whenever the member shows that it holds the handshake @returns {any} a WebSocket
   */
  #connect(url, href, protocols, onHeld) {
    const cookie = this.#cookies.of(url, this.#clock.now());
    const probe = this.#probes ? new WaitProbe(url, cookie, this.#clock, onHeld) : null;
    if (probe) href += `${href.includes('?') ? '&' : '?'}.kh=wait_${probe.token}`;
    const ws = new this.#o.WebSocket(href, protocols, ...(cookie ? [{ headers: { Cookie: cookie } }] : []));
    probe?.watch(ws);
    ws.binaryType = 'arraybuffer';
    ws.on?.('upgrade', (res) => TCP_SOCKETS.set(ws, res.socket));
    return ws;
  }

  /** @param {string} id of a session @returns {Promise<(onHeld: () => void) => any>} what opens a WebSocket to return to it, with fresh credentials */
  async #reconnectSession(id) {
    const [source, protocols] = await this.#renew();
    const url = address(source, globalThis.location?.href);
    const href = `${url.href}${url.query ? '&' : '?'}.kh=${this.#word}&.kh=progress&.kresume=${this.#word}.${id}`;
    return (onHeld) => this.#connect(url, href, subprotocols(protocols), onHeld);
  }

  // listen hears ws as long as it is our socket.
  #listen(ws, url) {
    const mine = (fn) => (e) => { if (this.#socket === ws) fn(e); };
    ws.onmessage = mine((e) => this.#received(url, e));
    ws.onclose = mine((e) => this.#lost(e.code || 1006, e.reason ?? '', undefined, e.failure)); // Deno has 0 for 1006
    ws.onsession = mine((type) => (type === 'began' ? this.#state === 'open' || this.#opened(url) : this.#tell(type)));
    return mine;
  }

  #received(url, event) {
    if (this.#state === 'open') {
      this.#heard(event);
      return;
    }
    const text = this.#o.kzfast ? directive(event.data) : null;
    this.#isGateway ||= text !== null;
    if (text === null || text === 'N') {
      this.#opened(url);
      if (text === null && this.#state === 'open') this.#heard(event);
    } else if (text === 'R') {
      this.#lost(1013, 'no member available');
    } else {
      this.#redirect(url, text.slice(1));
    }
  }

  // heard takes a message of an open connection. The first heartbeat says that
  // the server knows them, later ones answer ours.
  #heard(event) {
    this.#cancelReplacement();
    if (this.#state !== 'open') return; // a listener has had a message that was held
    const liveness = this.#liveness;
    const asked = liveness.silent > 1;
    const announced = this.#announcedBy(event.data);
    liveness.noteMessage(this.#socket, announced);
    if (this.#clock.now() - this.#openedAt > MAX_PATIENCE) liveness.patience = this.#o.heartbeat;
    if (event.data === this.#move) {
      this.#prepare(MOVED);
    } else if (event.data !== this.#beat) {
      if (!announced) this.#take(event);
    } else if (asked) {
      liveness.patience = this.#o.heartbeat;
    } else {
      this.#watch();
    }
  }

  /** @param {any} data of a message @returns {number} the size of the message that it announces, or 0 */
  #announcedBy(data) {
    const isAnnouncement = this.#beat && typeof data === 'string' && data[0] === MARK && data.startsWith(`${this.#beat} `);
    return isAnnouncement ? Number(data.slice(this.#beat.length)) || 0 : 0;
  }

  // take delivers what the service has said, unless it is a mark, or comes from the next connection as well.
  #take(event) {
    if (this.#heir) return this.#heir(event);
    if (this.#place.holds(event)) return;
    const { data } = event;
    const kind = this.#marks.of(data);
    if (kind === null) {
      this.#served = true;
      this.#owed = Math.max(0, this.#owed - 1);
      this.#place.pass(data);
      this.#deliver(event);
    } else if (kind === 'P') {
      this.#place.reach(data.slice(18));
    } else {
      this.#tell('gap', { away: Number(data.slice(18)) || 0 });
    }
  }

  // watch asks a silent server whether it lives, and replaces it when nothing comes.
  #watch() {
    this.#wait(this.#liveness.patience / 4, () => {
      const silent = this.#liveness.tick(this.#socket);
      this.#watch();
      if (silent === 0) this.#cancelReplacement();
      if (silent === 2) this.#socket.send(this.#beat);
      if (this.#liveness.isSuspect) this.#suspect();
    });
  }

  // suspect keeps a silent connection in use until its replacement is open, or replaceTimeout is over.
  #suspect() {
    const { replaceTimeout } = this.#o;
    if (this.#suspectedAt === null && replaceTimeout > 0 && !this.#heir && !this.#next) {
      this.#prepare(SILENT);
      if (this.#next) this.#suspectedAt = this.#clock.now();
    }
    if (this.#state !== 'open' || (this.#suspectedAt !== null && this.#clock.now() - this.#suspectedAt < replaceTimeout)) return;
    this.#liveness.extendPatience();
    this.#socket.terminate?.();
    this.#lost(SILENT.code, SILENT.reason);
  }

  #cancelReplacement() {
    if (this.#suspectedAt === null) return;
    this.#noteMove();
    const next = this.#next;
    this.#suspectedAt = this.#next = null;
    this.#early = [];
    if (next) next.#heir = () => {};
    this.#place.free();
    next?.close();
  }

  #deliver({ data, origin = '' }) {
    if (this.#binaryType === 'blob' && data?.byteLength !== undefined) data = new Blob([data]);
    if (globalThis.MessageEvent) this.dispatchEvent(new MessageEvent('message', { data, origin }));
    else this.#tell('message', { data, origin }); // React Native
  }

  // target is the address to dial for uri, with what we ask of a server in its href.
  #target(uri, base, redirected = false) {
    const url = address(uri, base);
    const wishes = [];
    if (this.#directed) wishes.push('.kl=Y');
    if (this.#beat) wishes.push(`.kh=${this.#word}`, '.kh=progress');
    if (this.#o.resume) wishes.push(`.kresume=${this.#word}`);
    if (this.#o.moves) wishes.push(`.kmove=${this.#word}`);
    if (this.#o.moves && redirected) wishes.push('.kback=Y'); // we return to the original URI
    else if (this.#deferrals > 0) wishes.push('.kback=M');
    url.href += wishes.length > 0 ? (url.query ? '&' : '?') + wishes.join('&') : '';
    return url;
  }

  // prepare opens the next connection beside this one. loss is MOVED or SILENT.
  #prepare(loss) {
    if (this.#next || this.#place.said || !this.#again(loss)) return;
    const next = new ReconnectingWebSocket(this.#source, { ...this.#o, clock: this.#clock, retry: true });
    next.onopen = () => this.#rest();
    next.#heir = (e) => {
      if (this.#next !== next) return this.#take(e);
      this.#early.push(e);
      if (this.#place.said) this.#rest();
    };
    next.#place = this.#place;
    next.#deferrals = loss.moved ? MAX_DEFERRALS : 0;
    next.onclose = (e) => {
      if (this.#next !== next || e.moved) return;
      this.#noteMove();
      this.#early = []; // of a connection that was never in use
      if (!e.willReconnect) this.#next = null;
    };
    next.#origin = this.#origin;
    next.#word = this.#word;
    next.#beat = this.#beat;
    next.#directed = this.#directed;
    next.#cookies = this.#cookies;
    this.#next = next;
  }

  // rest changes to the next connection when that has proved itself and nothing is owed on this one, or it is late.
  // In a feed it does so when the next one has begun with a mark: it goes on where we are.
  #rest() {
    const next = this.#next;
    if (next?.readyState !== 1) return;
    const passed = Math.abs(this.#clock.now() - next.#openedAt); // the clock may have been set back
    if (this.#place.said && this.#early.length > 0) {
      if (new Marks().of(this.#early[0].data)) return this.#change();
      this.#place.free();
    } else if (this.#place.said && passed >= FEED_WITHIN) { // the member will close us, and we come back to our place
      this.#next = null;
      this.#place.free();
      return next.close();
    }
    const isDue = (this.#hasProved(passed) && this.#owed === 0) || passed >= REST_WITHIN;
    if (isDue && !this.#place.said && next.#writable()) this.#change();
    else this.#check(() => this.#rest());
  }

  // hasProved reports whether the next connection has lasted long enough. The replacement of a silent one has nothing to prove,
  // nor has that of one which was never fit to stay on.
  #hasProved(lasted) {
    return this.#suspectedAt !== null || this.#next.#isUrgent || lasted >= (this.#early.length > 0 ? BRIEF_PROBATION : PROBATION);
  }

  /** Records the time if a move is under way. */
  #noteMove() {
    if (this.#next) this.#lastMove = this.#clock.now();
  }

  /** @param {number} time @param {number} ms @returns {boolean} whether less than ms have passed since; the clock may have been set back */
  #isRecent(time, ms) { return Math.abs(this.#clock.now() - time) < ms; }

  /**
   * Puts the next connection into use. To the application that is the end of a connection and the beginning of another one,
   * with no time between them.
   * @param {typeof MOVED} loss what the application is told
   */
  #change(loss = this.#suspectedAt === null ? MOVED : SILENT) {
    this.#noteMove();
    const next = this.#next;
    const early = this.#early;
    const watched = next.#timer !== null;
    const further = next.#next; // the member that we move to leaves as well
    const old = this.#socket;
    this.#suspectedAt = null;
    if (this.#o.maxQueued !== 0) this.#reclaim();
    this.#clock.clearTimeout(this.#moveTimer);
    this.#cancel();
    this.#retire(old, this.#marks);
    this.#marks = new Marks();
    this.#lastSend = -Infinity;
    this.#socket = next.#socket;
    this.#member = next.#member;
    this.#openedAt = next.#openedAt;
    this.#listen(this.#socket, this.#member);
    next.#cancel();
    further?.close();
    next.#socket = next.#next = this.#next = null;
    this.#early = [];
    this.#returned = this.#served = false;
    this.#owed = this.#retries = 0;
    this.#liveness = next.#liveness;
    if (watched) this.#watch();
    if (!loss.moved) old.terminate?.();
    if (this.#place.said || !loss.moved) this.#hangUp(old); // the application repeats its requests after a loss
    this.#place.skip();
    this.#ended({ ...loss, delay: 0 });
    if (this.#state === 'open') this.#tellOpen(loss.moved);
    this.#flush();
    const { announced, isMidway } = next.#liveness; // behind the early messages
    for (const e of early) if (this.#state === 'open') this.#heard(e);
    Object.assign(next.#liveness, { announced, isMidway });
    if (further && this.#state === 'open') this.#prepare(MOVED);
    if (further && this.#next) this.#next.#isUrgent = true;
  }

  // late takes a message of the connection that we have moved from, or closed.
  #late(event, marks) {
    if (event.data !== this.#beat && event.data !== this.#move && !this.#announcedBy(event.data) && !marks.of(event.data)) this.#deliver(event);
  }

  // retire keeps reading the socket that we move from while a response may arrive. Only time tells
  // when that ends: a response looks like any other message, and a request may have several.
  #retire(ws, marks) {
    const { responseTimeout } = this.#o;
    const left = Math.min(responseTimeout, this.#lastSend + responseTimeout - this.#clock.now()); // the clock may have been set back
    ws.onmessage = (e) => this.#late(e, marks);
    this.#retired.set(ws, this.#clock.setTimeout(() => this.#hangUp(ws), Math.max(LAST_WORDS, left)));
  }

  #hangUp(ws) {
    this.#clock.clearTimeout(this.#retired.get(ws));
    this.#retired.delete(ws);
    ws.onmessage = null;
    if (ws.readyState < 2) ws.close(1000, 'moved');
  }

  // leave ends what is left of moves.
  #leave() {
    this.#clock.clearTimeout(this.#moveTimer);
    for (const ws of this.#retired.keys()) this.#hangUp(ws);
  }

  #check(fn) {
    this.#clock.clearTimeout(this.#moveTimer);
    this.#moveTimer = this.#clock.setTimeout(fn, MOVE_CHECK);
  }

  #redirect(from, to) {
    let url;
    try {
      url = this.#target(to, from.href, true);
    } catch {
      return this.#finish(1006, `redirect to invalid URI ${to}`);
    }
    if (from.secure && !url.secure) return this.#finish(1006, `redirect from wss to ${url.name} refused`);
    if (this.#visited.has(url.name)) return this.#finish(1006, `redirect loop at ${url.name}`);
    if (this.#visited.size > this.#o.maxRedirects) {
      return this.#finish(1006, `more than ${this.#o.maxRedirects} redirects`);
    }
    this.#drop();
    this.#dial(url);
  }

  #opened(url) {
    this.#cancel();
    this.#openedAt = this.#clock.now();
    this.#returned = this.#served = false;
    this.#owed = 0;
    this.#suspectedAt = null;
    this.#liveness.noteMessage(this.#socket);
    this.#lastSend = -Infinity;
    this.#marks = new Marks(this.#o.moves);
    if (!this.#heir) this.#place.skip();
    this.#member = url.name;
    this.#state = 'open';
    this.#tellOpen(false);
    this.#flush();
  }

  #refused(url, res, hasCredentials) {
    if ([301, 302, 307, 308].includes(res.statusCode) && res.headers.location) {
      const login = loginPage(this.#origin.name, url.name, res, hasCredentials);
      if (!login || this.#o.trustRedirect?.(login)) return this.#redirect(url, res.headers.location);
      return this.#lost(1006, `HTTP status ${res.statusCode} to what may be a login page: ${login.origin}${login.pathname}`);
    }
    const reason = `HTTP status ${res.statusCode}`;
    if (this.#return(1006, reason)) return;
    const renewed = this.#renews() && [401, 403].includes(res.statusCode);
    const final = res.statusCode < 500 && ![408, 425, 429].includes(res.statusCode) && !renewed;
    this.#minWait = retryAfter(res.statusCode, res.headers['retry-after'], this.#clock.now());
    this.#lost(1006, reason, final && this.#visited.size === 1);
  }

  // failed takes an error of ws. No close event follows in Chromium when the page may not connect there,
  // nor in Node 22, which leaves the socket connecting.
  #failed({ readyState }, reason) {
    if (readyState === 1 || readyState === 2) return;
    const blocked = readyState === 3;
    reason ||= 'blocked, perhaps by connect-src in the policy of the page';
    this.#wait(CLOSE_EVENT, () => (blocked && this.#return(1006, reason, true)) || this.#lost(1006, reason));
  }

  // return goes back to the original URI at once when the member it named has
  // not taken us, the first time. It asks for no other member when we may not
  // reach any, or when the application, not we, would make the next attempt.
  #return(code, reason, blocked = false) {
    if (this.#state !== 'connecting' || this.#visited.size < 2) return false;
    const last = blocked || (this.#returned && this.#o.retry !== true);
    if (last ? !this.#directed : this.#returned) return false;
    if (last) this.#directed = false;
    this.#returned = true;
    this.#drop();
    this.#start({ code, reason });
    return true;
  }

  // lost takes the end of a connection, or of an attempt; final when asking again does not help.
  // A session's failure replaces code and reason in the events, but not in the decision to connect again.
  #lost(code, reason, final = !RETRY.has(code) && !(code === 1008 && this.#renews()), failure = null) {
    if (this.#return(code, reason)) return;
    if (this.#socket?.patience) this.#liveness.patience = this.#socket.patience;
    this.#reclaim();
    const { said } = this.#place;
    this.#place.free();
    this.#noteMove();
    // A backend that allows one connection per user closes either connection of a move, with a code of its own choice.
    // The application sees 1012, because it might give up after that code.
    const mayBeDueToMove = final && this.#isRecent(this.#lastMove, SETTLE_TIME);
    const told = mayBeDueToMove && code !== 1006 ? { code: 1012, reason: `closed with ${code} during a move` } : { code, reason };
    const loss = { ...told, willReconnect: !final || mayBeDueToMove, moved: false };
    if (!said && this.#next?.readyState === 1) {
      const isCutShort = mayBeDueToMove && this.#isRecent(this.#lastSend, this.#o.responseTimeout);
      return isCutShort ? this.#change(loss) : this.#change();
    }
    const wasOpen = this.#state === 'open';
    // Members may be out of reach for us, or refuse our origin, where the public address does not.
    if (!wasOpen) this.#directed = this.#o.kzfast && this.#visited.size < 2;
    const turnedAway = code === 1013 && !this.#served; // it has waited in vain for a backend
    const lasted = !turnedAway && this.#clock.now() - this.#openedAt >= this.#o.stableAfter;
    if (wasOpen && isBackendFailure(code, !lasted, this.#served)) this.#cookies.forgetAffinity();
    if (wasOpen && (lasted || (this.#served && PLANNED.has(code) && this.#brief < MAX_BRIEF))) {
      this.#retries = 0;
      this.#brief = lasted ? 0 : this.#brief + 1;
    }
    if (!this.#again(loss)) return this.#finish(failure?.code ?? code, failure?.reason ?? reason);
    this.#next?.close();
    if (mayBeDueToMove) this.#leave(); // or the backend would reject the next connection too
    this.#drop();
    if (this.#deferrals-- > 0 && code === 1013 && !wasOpen) this.#retries = 0; // no backoff, because a drain may follow
    const first = this.#retries === 0 && code === 1006;
    const bound = first ? this.#o.lossDelay : Math.min(this.#o.maxDelay, this.#o.baseDelay * 2 ** this.#retries);
    const delay = this.#minWait + this.#clock.random() * bound;
    this.#retries++;
    this.#state = 'waiting';
    this.#ended({ ...told, ...failure, willReconnect: true, delay });
    if (this.#state !== 'waiting' || this.#timer !== null) return; // a listener has called close() or reconnect()
    this.#wait(delay, () => this.#start());
    this.#offline = new AbortController();
    globalThis.addEventListener?.('online', () => this.#start(), { signal: this.#offline.signal });
  }

  // again decides whether there is a next connection. The application has the last word.
  #again(loss) {
    const { retry } = this.#o;
    if (typeof retry !== 'function') return retry && loss.willReconnect;
    return (retry({ ...loss, attempt: this.#retries }) ?? loss.willReconnect) && this.#state !== 'closed'; // by close()
  }

  #finish(code, reason) {
    if (this.#state === 'closed') return;
    this.#stop();
    this.#ended({ code, reason });
  }

  #stop() {
    this.#next?.close();
    this.#leave();
    this.#drop();
    this.#queue = [];
    this.#queued = 0;
    this.#state = 'closed';
  }

  // ended tells of the end of a connection, or of an attempt.
  #ended({ code, reason, willReconnect = false, delay = null, moved = false }) {
    if (code === 1006) this.#tell('error', { message: reason || 'connection lost' });
    if (willReconnect && this.#state === 'closed') return; // by a listener, which is told so
    this.#tell('close', { code, reason, wasClean: code !== 1006, willReconnect, delay, moved });
  }

  #tellOpen(moved) {
    this.#tell('open', { member: this.#member, protocol: this.protocol, moved });
  }

  #tell(type, detail) {
    this.dispatchEvent(Object.assign(new Event(type), detail));
  }

  // drop lets go of the socket: nothing it says later is heard.
  #drop() {
    this.#place.free();
    this.#cancel();
    const ws = this.#socket;
    this.#socket = null;
    this.#member = null;
    if (ws && ws.readyState < 2) ws.close(...(ws.readyState === 1 ? [1000] : []));
  }

  #wait(ms, fn) {
    this.#cancel();
    this.#timer = this.#clock.setTimeout(fn, ms);
    return this.#timer;
  }

  #cancel() {
    if (this.#timer !== null) this.#clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#offline?.abort();
  }
}

/** @param {any} WebSocket @returns {boolean} whether it is the runtime's class or that of the package 'ws', rather than a mock */
const canProbe = ({ prototype: p }) => Boolean(p?.addEventListener && (p.setSocket || p[Symbol.toStringTag] === 'WebSocket'));

/**
 * A WaitProbe tells a member that has queued a handshake from a frozen one. It is a plain request, because a browser opens
 * one WebSocket at a time. The member streams a sign of life each second while it holds the handshake with our token.
 */
class WaitProbe {
  token = word(Math.random);
  /** @type {any} */ #ws;
  /** @type {unknown} */ #timer;
  #url;
  #cookie;
  #clock;
  #onHeld;
  #deadline;
  #misses = 0;
  #abort = new AbortController();

  /** @param {ReturnType<typeof address>} url @param {string} cookie @param {typeof CLOCK} clock @param {() => void} onHeld */
  constructor(url, cookie, clock, onHeld) {
    // Older gateways respond 404 below /;a/ without asking a backend.
    this.#url = `${url.name.split('?')[0].replace(/\/$/, '')}/;a/wait?.kwait=${this.token}`;
    this.#cookie = cookie;
    this.#clock = clock;
    this.#onHeld = onHeld;
    this.#deadline = clock.now() + MAX_WAIT;
  }

  /** @param {any} ws whose handshake has the token */
  watch(ws) {
    this.#ws = ws;
    const stop = () => {
      this.#clock.clearTimeout(this.#timer);
      this.#abort.abort();
    };
    for (const type of ['open', 'error', 'close']) ws.addEventListener(type, stop);
    this.#schedule(PROBE_DELAY);
  }

  get #isWanted() { return this.#ws.readyState === 0 && !this.#abort.signal.aborted && this.#clock.now() < this.#deadline; }

  /** @param {number} ms */
  #schedule(ms) {
    if (this.#isWanted) this.#timer = this.#clock.setTimeout(() => this.#isWanted && this.#send(), ms);
  }

  async #send() {
    if (this.#ws._req?.writableFinished === false) return this.#schedule(PROBE_PAUSE); // 'ws' is still busy with TCP or TLS
    let isUnderstood = false;
    try {
      const { status, token, read } = await (this.#ws.setSocket ? this.#requestWithWs() : this.#requestWithFetch());
      isUnderstood = token === this.token;
      while (isUnderstood && status === 200 && !(await read()).done && this.#isWanted) {
        this.#misses = 0;
        this.#onHeld();
      }
    } catch { /* the handshake's timeout decides */ }
    if (isUnderstood && this.#isWanted && ++this.#misses < MAX_PROBES) this.#schedule(PROBE_PAUSE);
    else this.#abort.abort();
  }

  /** @typedef {{ status: number, token: unknown, read: () => Promise<{ done?: boolean }> }} ProbeResponse */

  /** @returns {Promise<ProbeResponse>} */
  async #requestWithFetch() {
    const { status, headers, body } = await globalThis.fetch(this.#url.replace('ws', 'http'), { redirect: 'manual', signal: this.#abort.signal });
    const reader = body?.getReader();
    return { status, token: headers.get('Kz-Wait'), read: () => reader.read() };
  }

  /** Strips a handshake down to a plain request, which thus has the application's agent and TLS options. @returns {Promise<ProbeResponse>} */
  #requestWithWs() {
    return new Promise((resolve, reject) => {
      let isPlain = false;
      /** @param {any} req */
      const finishRequest = (req) => {
        if (isPlain) return req.destroy(); // the application's class follows redirects
        isPlain = true;
        for (const name of req.getHeaderNames()) if (name !== 'host' && name !== 'user-agent') req.removeHeader(name);
        if (this.#cookie) req.setHeader('Cookie', this.#cookie); // by which a load balancer may choose the member
        req.setHeader('Connection', 'close');
        req.end();
      };
      const ws = new this.#ws.constructor(this.#url, [], { finishRequest });
      ws.on('error', reject).on('unexpected-response', (_, res) => {
        const chunks = res[Symbol.asyncIterator]();
        resolve({ status: res.statusCode, token: res.headers['kz-wait'], read: () => chunks.next() });
      });
      this.#abort.signal.onabort?.(); // ends the previous request
      this.#abort.signal.onabort = () => ws.terminate();
      if (!isPlain) ws.terminate(); // the class has dropped our options, and has sent nothing yet
    });
  }
}

/** @type {WeakMap<object, { bytesRead?: number }>} under the WebSockets of the package 'ws' */
const TCP_SOCKETS = /* @__PURE__ */ new WeakMap();

/**
 * A Liveness measures the silence of a connection. Bytes that move end it: those that the runtime shows, and those of an
 * upload, which the gateway reports. Where a message shows only when it is whole, the gateway's announcement buys it time.
 * Quarters of the heartbeat are counted, not time: after a sleep of the machine, or in a page that was busy, what has
 * arrived meanwhile is read first.
 */
class Liveness {
  patience; // the heartbeat, longer after a loss that it may have been too short for
  silent = 0; // quarters without a sign of life
  announced = 0; // bytes of a message that is on its way and cannot be seen
  isMidway = false; // an announced message is incomplete
  #unread = 0; // bytes that the server may still have to read
  #bytesRead = 0;
  #buffered = 0;

  /** @param {number} patience */
  constructor(patience) { this.patience = patience; }

  get isSuspect() { return this.silent >= 4 + Math.min(60, this.#unread / SLOWEST_UPLOAD) + this.announced / SLOWEST_DOWNLOAD; }

  /** @param {number} bytes */
  noteSent(bytes) { this.#unread += bytes; }

  /** @param {any} ws on which a message has arrived @param {number} announced by that message */
  noteMessage(ws, announced = 0) {
    this.#sample(ws);
    this.silent = 0;
    this.#unread = this.#buffered; // the server cannot have read that
    this.announced = this.#bytesRead > 0 ? 0 : announced;
    this.isMidway = announced > 0;
  }

  /** Counts a quarter, and pings halfway if need be. @param {any} ws @returns {number} the silence so far */
  tick(ws) {
    const [bytesRead, buffered] = [this.#bytesRead, this.#buffered];
    this.#sample(ws);
    const isDraining = buffered > MIN_BACKLOG && this.#buffered < buffered;
    this.silent = this.#bytesRead > bytesRead || isDraining ? 0 : this.silent + 1;
    // Only a control frame can answer between the fragments of a message.
    const connection = connectionOf(ws);
    if (this.silent === 2 && this.isMidway && this.#bytesRead > 0 && connection.readyState === 1) connection.ping?.();
    return this.silent;
  }

  /** A server that announces nothing may have been sending a long message. */
  extendPatience() { this.patience = Math.min(MAX_PATIENCE, 2 * this.patience); }

  /** @param {any} ws */
  #sample(ws) {
    const connection = connectionOf(ws);
    this.#bytesRead = TCP_SOCKETS.get(connection)?.bytesRead ?? 0;
    this.#buffered = connection?.bufferedAmount ?? 0;
  }
}

/** @param {any} ws a WebSocket or a Session @returns {any} the WebSocket that carries it, if any */
const connectionOf = (ws) => (ws instanceof Session ? ws.connection : ws);

/** An Outbox holds the messages of a session that the gateway has not acknowledged, and sends them within its window. */
class Outbox {
  /** @type {{ data: any, cost: number, isLast: boolean }[]} */
  #messages = [];
  #acknowledged = 0; // the number of messages before those
  #sent = 0; // how many of them the present connection has carried
  #inFlight = 0; // their cost
  #total = 0; // the cost of all

  get isEmpty() { return this.#messages.length === 0; }

  /** The bytes that no connection has been given. */
  get unsent() { return this.#total - this.#inFlight - MESSAGE_COST * this.unsentCount; }

  /** Whether it holds a message of the application. @param {boolean} isUnsent only such a one counts */
  holds(isUnsent) { return this.#messages[isUnsent ? this.#sent : 0]?.isLast === false; }

  /** The number of messages that no connection has been given. */
  get unsentCount() { return this.#messages.length - this.#sent; }

  /** @returns {any[]} those messages, which it forgets */
  takeUnsent() {
    this.#total = this.#inFlight;
    return this.#messages.splice(this.#sent).map(({ data }) => data);
  }

  /** @param {any} data @param {boolean} isLast it ends the session, and needs no room in the window */
  add(data, isLast = false) {
    const cost = size(data) + MESSAGE_COST;
    this.#messages.push({ data: copy(data), cost, isLast });
    this.#total += cost;
  }

  /** @param {{ send(data: any): void }} ws @param {number} window @returns {boolean} whether all are sent */
  flush(ws, window) {
    for (; this.#sent < this.#messages.length; this.#sent++) {
      const { data, cost, isLast } = this.#messages[this.#sent];
      if (this.#inFlight > 0 && this.#inFlight + cost > window && !isLast) return false;
      this.#inFlight += cost;
      ws.send(data);
    }
    return true;
  }

  /** Forgets the oldest messages that were sent, until the rest costs at most limit. @param {number} limit */
  trim(limit) {
    let n = 0;
    for (let left = this.#inFlight; left > limit; n++) left -= this.#messages[n].cost;
    this.acknowledge(this.#acknowledged + n);
  }

  /** @param {number} count of the messages that the gateway has taken @returns {boolean} false if that many were never sent */
  acknowledge(count) {
    const n = Math.max(0, count - this.#acknowledged);
    if (!(n <= this.#sent)) return false;
    for (const { cost } of this.#messages.splice(0, n)) {
      this.#inFlight -= cost;
      this.#total -= cost;
    }
    this.#sent -= n;
    this.#acknowledged += n;
    return true;
  }

  /** Starts again behind count, for a new connection. @param {number} count @returns {boolean} false if those messages are gone */
  rewind(count) {
    if (count < this.#acknowledged || !this.acknowledge(count)) return false;
    this.#sent = this.#inFlight = 0;
    return true;
  }
}

/**
 * A Session looks like one WebSocket. If the gateway greets it, it returns on a new connection whenever one is lost, and
 * each side resends what the other lacks; otherwise it passes everything through. docs/reference/protocol.md has the messages.
 *
 * A silent connection is read until the gateway prompts on its replacement, and any sign of life cancels the return. From the
 * prompt on it must stay unused: the count in our reply says where the replacement continues.
 *
 * The gateway's E stands for a Close frame. As on a plain connection, our answer follows all that the application has sent.
 * A code that can mean success is reported only when the gateway has confirmed that, by an acknowledgement or its Close frame.
 */
class Session {
  /** @type {any} */ onopen = null;
  /** @type {any} */ onmessage = null;
  /** @type {any} */ onerror = null;
  /** @type {any} */ onclose = null;
  /** @type {((type: 'began' | 'interrupted' | 'resumed') => void) | null} */ onsession = null;

  /** @type {'asking' | 'ordinary' | 'connected' | 'away' | 'closed'} */
  #state = 'asking';
  /** @type {any} */ #ws;
  /** @type {any} */ #next; // the connection of a return, until it is accepted
  /** @type {any} */ #first; // the connection whose handshake the application has seen
  #word;
  #o;
  #reconnect;
  #secret = '';
  #id = '';
  #window = 0;
  #grace = 0;
  #deadline = 0; // when the grace period of an interruption ends
  #outbox = new Outbox();
  #earlyBytes = EARLY_BYTES;
  #blocked = false; // the gateway has been told that a message waits for the window
  #isRefused = false; // the gateway takes no more messages, and has delivered none of the outbox
  #received = 0; // messages
  #unacknowledged = 0; // the cost of the latest
  /** @type {{ code: number, reason: string } | null} */
  #closing = null; // after close()
  /** @type {{ code: number, reason: string } | null} */
  #remoteEnd = null; // after the gateway's E
  #hasSuccessor; // the unsent messages can still go to the next connection
  #attempts = 0; // to return, in the whole session
  #failures = 0; // since the interruption
  #mute = 0; // of these, connections on which the server said nothing
  #attemptedAt = 0;
  #probeAfter = 4; // quarters of silence after which a return asks about an announced message
  #liveness;
  /** @type {Map<string, unknown>} */
  #timers = new Map();
  #listeners = new AbortController();

  /**
   * @param {any} ws a WebSocket that has asked with word
   * @param {string} word
   * @param {{ heartbeat: number, patience: number, connectTimeout?: number, maxQueued?: number, maxQueuedBytes: number, retry: unknown, clock: typeof CLOCK }} o
   * @param {(id: string) => Promise<(onHeld: () => void) => any>} reconnect
   */
  constructor(ws, word, o, reconnect) {
    this.#ws = this.#first = ws;
    this.#word = word;
    this.#o = o;
    this.#reconnect = reconnect;
    this.#hasSuccessor = o.retry !== false && o.maxQueued !== 0;
    this.#liveness = new Liveness(o.patience);
    ws.onopen = (e) => this.onopen?.(e);
    ws.onerror = (e) => this.#isResumable || this.onerror?.(e);
    this.#listen(ws);
  }

  /** Whether we have acknowledged the gateway's E, and wait for it to confirm our messages. */
  get #isAnswered() { return this.#timers.has('confirmation'); }

  get #isResumable() { return this.#secret !== ''; }

  get readyState() {
    if (!this.#isResumable) return this.#ws.readyState;
    if (this.#state === 'closed') return 3;
    return this.#closing || this.#remoteEnd ? 2 : 1;
  }

  get protocol() { return this.#first.protocol; }

  get extensions() { return this.#first.extensions; }

  get bufferedAmount() { return this.#outbox.unsent + (this.#ws?.bufferedAmount ?? 0); }

  /** Whether a gateway has granted the session. */
  get hasBegun() { return this.#isResumable; }

  get connection() { return this.#ws; }

  /** What the next session is to begin with, or 0. */
  get patience() { return this.#isResumable ? this.#liveness.patience : 0; }

  terminate() { this.#ws?.terminate?.(); }

  /** @param {number} bytes of a message @returns {boolean} false if too much waits for a return already */
  admits(bytes) {
    if (this.#timers.has('overflow')) return false;
    if (this.#state !== 'away') return true;
    // A maxQueued of 0 only keeps messages from the next session. The limit in bytes bounds empty messages too.
    const most = this.#o.maxQueued || this.#o.maxQueuedBytes;
    if (this.#outbox.unsentCount < most && this.#outbox.unsent + bytes <= this.#o.maxQueuedBytes) return true;
    // A library that takes us for a standard WebSocket ignores the result of send(), and must not go on behind a gap.
    if (this.#o.retry === false) this.#after('overflow', 0, () => this.#finish(1006, 'send queue full'));
    return false;
  }

  /** @returns {any[]} the messages that the gateway cannot have, unless a connection is there to carry them */
  takeUnsent() {
    this.#hasSuccessor = false;
    return this.#closing || (this.#state === 'connected' && !this.#isRefused) ? [] : this.#outbox.takeUnsent();
  }

  /** @param {any} data */
  send(data) {
    if (this.#state === 'ordinary') return this.#ws.send(data);
    this.#outbox.add(data);
    if (this.#state !== 'asking') return this.#flush();
    this.#outbox.flush(this.#ws, Infinity);
    this.#outbox.trim(this.#earlyBytes);
    if (this.#earlyBytes > 0 && !this.#timers.has('early')) this.#after('early', EARLY_TIME, () => this.#outbox.trim(this.#earlyBytes = 0));
  }

  /** @param {number} [code] @param {string} [reason] */
  close(code, reason) {
    if (this.#closing || this.#state === 'closed') return;
    if (!this.#isResumable) this.#ws.close(...[code, reason].filter((arg) => arg !== undefined)); // which may throw
    this.#closing = { code: code ?? 1005, reason: reason ?? '' };
    if (!this.#isResumable) return this.#stop('early');
    if (this.#isAnswered) return;
    this.#outbox.add(`${MARK}E${this.#secret} ${this.#closing.code} ${this.#closing.reason}`, true);
    this.#flush();
  }

  /** @param {any} ws */
  #listen(ws) {
    ws.onmessage = (e) => (ws === this.#next ? this.#takeReply(e.data) : ws === this.#ws && this.#take(e));
    ws.onclose = (e) => {
      if (ws === this.#next) return this.#retry();
      if (ws !== this.#ws) return;
      if (this.#isResumable) return this.#lost(e);
      this.#stop('early');
      this.onclose?.(e);
    };
  }

  /** @param {any} data @param {string} tag @returns {string[]} the letter and the fields of a control message with that tag, or nothing */
  #parse(data, tag) {
    return typeof data === 'string' && data[0] === MARK && data.startsWith(tag, 2) ? [data[1], ...data.slice(3 + tag.length).split(' ')] : [];
  }

  /** @param {{ data: any }} event */
  #take(event) {
    if (this.#state === 'asking') return this.#takeFirst(event);
    if (this.#state === 'ordinary') return this.onmessage?.(event);
    const [letter, number, ...words] = this.#parse(event.data, this.#secret);
    this.#liveness.noteMessage(this.#ws, (letter === 'A' && Number(words[0])) || 0);
    this.#probeAfter = 4;
    this.#cancelReturn();
    if (letter === 'A') return this.#acknowledged(number);
    if (letter === 'X') return this.#finish(Number(number), words.join(' '));
    if (letter === 'E') {
      this.#remoteEnd = { code: Number(number), reason: words.join(' ') };
      return this.#advance();
    }
    if (event.data !== `${MARK}M${this.#word}`) this.#count(event.data);
    this.onmessage?.(event);
  }

  /** @param {{ data: any }} event */
  #takeFirst(event) {
    const [letter, secret, id, window, grace] = this.#parse(event.data, this.#word);
    if (letter !== 'S') {
      if (directive(event.data) === null) {
        this.#state = 'ordinary';
        this.#outbox = new Outbox();
        this.#stop('early');
      }
      return this.onmessage?.(event);
    }
    this.#stop('early');
    [this.#state, this.#secret, this.#id, this.#window, this.#grace] = ['connected', secret, id, Number(window), Number(grace)];
    if (this.#closing) return this.#outbox.trim(0); // the gateway takes the Close frame as the end
    this.#acknowledge('A', 0);
    this.#liveness.noteMessage(this.#ws);
    this.#restorePatienceLater();
    this.#watch();
    const { signal } = this.#listeners;
    globalThis.addEventListener?.('pagehide', (e) => e.persisted || this.close(1001, ''), { signal });
    globalThis.addEventListener?.('online', () => this.#state === 'away' && this.#return(), { signal });
    this.onsession?.('began');
  }

  /** @param {any} data of a message that has come */
  #count(data) {
    this.#received++;
    this.#unacknowledged += MESSAGE_COST + (data.byteLength ?? 3 * data.length); // at most, in UTF-8
    if (this.#unacknowledged >= this.#window / 4) this.#acknowledge('A', this.#received);
    else if (!this.#timers.has('ack')) this.#after('ack', ACK_DELAY, () => this.#acknowledge('A', this.#received));
  }

  /** @param {'A' | 'Q'} letter Q asks for an A in return @param {number} count */
  #acknowledge(letter, count) {
    this.#stop('ack');
    this.#unacknowledged = 0;
    if (this.#ws?.readyState === 1) this.#ws.send(`${MARK}${letter}${this.#secret} ${count}`);
  }

  /** @param {string} count */
  #acknowledged(count) {
    if (!this.#outbox.acknowledge(Number(count))) return this.#finish(1006, 'session lost');
    if (isFinalCount(count)) this.#isRefused = this.#outbox.rewind(Number(count));
    if (this.#outbox.isEmpty) this.#blocked = false;
    this.#advance();
  }

  /** Sends what the window allows, and then answers the gateway's E if that has come. */
  #advance() {
    if (!this.#remoteEnd) return this.#flush();
    const { code } = this.#remoteEnd;
    // Unsent messages stay behind if the backend has failed, or if it is going away and the next connection can take them.
    const takesRest = !this.#isRefused && (isRegular(code) || (code === 1001 && (!this.#hasSuccessor || this.#closing)));
    if (takesRest) this.#flush();
    if (takesRest && this.#outbox.unsentCount > 0) return;
    if (!this.#isAnswered) this.#acknowledge('A', ++this.#received);
    if (!takesRest || !isRegular(code) || !this.#outbox.holds(false)) return this.#finish();
    this.#stop('watch'); // the gateway takes no more questions
    this.#after('confirmation', CONFIRMING, () => this.#finish());
  }

  #flush() {
    if (this.#state !== 'connected' || this.#ws.readyState !== 1 || this.#isRefused) return;
    const before = this.#outbox.unsent;
    const isAllSent = this.#outbox.flush(this.#ws, this.#window);
    const sent = before - this.#outbox.unsent;
    this.#liveness.noteSent(sent);
    if (!isAllSent && (sent > 0 || !this.#blocked)) this.#acknowledge('Q', this.#received);
    this.#blocked = !isAllSent;
  }

  // watch is the heartbeat. Its questions also show the gateway that we live while a long message arrives.
  #watch() {
    const liveness = this.#liveness;
    if (!(liveness.patience > 0)) return;
    this.#after('watch', liveness.patience / 4, () => {
      const silent = liveness.tick(this.#ws);
      this.#watch();
      if (silent !== 1) this.#acknowledge('Q', this.#received);
      if (silent === 0) this.#cancelReturn();
      else if (this.#state !== 'connected') return;
      else if (liveness.isSuspect) this.#interrupt();
      else if (liveness.announced > 0 && silent === this.#probeAfter) this.#return();
    });
  }

  #restorePatienceLater() {
    if (this.#liveness.patience === this.#o.heartbeat) return;
    this.#after('patience', MAX_PATIENCE, () => { this.#liveness.patience = this.#o.heartbeat; });
  }

  /** Takes the end of the connection. @param {{ code: number, reason: string }} [end] its close event */
  #lost(end) {
    if (this.#remoteEnd) { // after a return, the gateway would take no more messages
      const isRepeated = end?.code === (this.#remoteEnd.code === 1005 ? 1000 : this.#remoteEnd.code);
      if (this.#isAnswered && isRepeated) this.#outbox.trim(0);
      return this.#finish();
    }
    if (end && this.#closing && this.#outbox.isEmpty) return this.#finish(end.code, end.reason); // the answer to our E
    this.#drop();
    this.#interrupt();
  }

  /** Begins the grace period, and the attempts to return. Messages wait, so that a next session can have them. */
  #interrupt() {
    if (this.#state === 'away') return;
    this.#state = 'away';
    this.#failures = this.#mute = 0;
    this.#deadline = this.#o.clock.now() + this.#grace;
    this.#after('grace', this.#grace, () => this.#finish(1006, 'session not resumed in time'));
    if (!this.#next) this.#return();
    this.onsession?.('interrupted');
  }

  /** Goes on with a connection that has shown a sign of life. */
  #cancelReturn() {
    if (this.#timers.has('attempt') || this.#timers.has('return')) this.#dropNext();
    if (this.#state === 'away') this.#resume();
  }

  #resume() {
    this.#stop('attempt', 'grace');
    this.#state = 'connected';
    this.#failures = 0;
    this.#flush();
    this.onsession?.('resumed');
  }

  #return() {
    this.#dropNext();
    const attempt = ++this.#attempts;
    const isCurrent = () => attempt === this.#attempts && this.#timers.has('attempt');
    this.#attemptedAt = this.#o.clock.now();
    this.#limitAttempt();
    this.#reconnect(this.#id).then((connect) => {
      if (!isCurrent()) return;
      const ws = this.#next = connect(() => this.#limitAttempt());
      ws.onopen = () => ws === this.#next && this.#after('reply', REPLY_TIME, () => (++this.#mute < 2 ? this.#retry() : this.#refused()));
      ws.onerror = () => (ws === this.#next ? this.#retry() : ws === this.#ws && this.#lost());
      ws.on?.('unexpected-response', (req, res) => {
        if (ws === this.#next) this.#retry(retryAfter(res.statusCode, res.headers['retry-after'], this.#o.clock.now()));
        req.destroy();
      });
      this.#listen(ws);
    }).catch(() => isCurrent() && this.#retry());
  }

  #limitAttempt() { this.#after('attempt', (this.#o.connectTimeout ?? CONNECT_TIMEOUT) * 2 ** Math.min(3, this.#failures), () => this.#retry()); }

  /** Takes the failure of an attempt to return. @param {number} requested the Retry-After in ms */
  #retry(requested = 0) {
    this.#dropNext();
    const left = this.#state === 'away' ? this.#deadline - this.#o.clock.now() : this.#grace;
    this.#after('return', returnDelay(this.#failures++, requested, left, this.#o.clock.random()), () => this.#return());
  }

  /** Takes the refusal of a return, which is not final while an announced message may arrive. */
  #refused(code = 1006, reason = 'session lost') {
    if (this.#state === 'connected') this.#dropNext();
    else this.#finish(code, reason);
  }

  /** @param {any} data of a message on a connection that has not been accepted yet */
  #takeReply(data) {
    this.#stop('reply');
    const [byWord, bySecret] = [this.#parse(data, this.#word), this.#parse(data, this.#secret)];
    const [letter, number, ...words] = byWord.length > 0 ? byWord : bySecret;
    if (letter === 'R') return this.#prompted(number ? Number(number) : null);
    if (letter === 'X') return this.#refused(Number(number), words.join(' '));
    if (letter !== 'C' || this.#ws || !this.#outbox.rewind(Number(number))) return this.#refused();
    [this.#ws, this.#next] = [this.#next, null];
    this.#isRefused = isFinalCount(number);
    this.#unacknowledged = 0;
    this.#blocked = false;
    this.#liveness.noteMessage(this.#ws);
    this.#watch();
    this.#resume();
  }

  /** @param {number | null} silence for how many ms the gateway has not heard us; null if it does not say */
  #prompted(silence) {
    const [liveness, next] = [this.#liveness, this.#next];
    const delay = this.#o.clock.now() - this.#attemptedAt; // which our questions may have had too
    if (this.#ws && silence !== null && silence < liveness.patience / 2 + delay) {
      liveness.silent = 0;
      this.#probeAfter = Math.min(MAX_PROBE_INTERVAL, 2 * this.#probeAfter);
      liveness.announced = Math.max(liveness.announced, this.#probeAfter * SLOWEST_DOWNLOAD); // the next return only asks again
      return this.#cancelReturn();
    }
    if (this.#ws && silence === null) {
      liveness.extendPatience();
      this.#restorePatienceLater();
    }
    this.#lost();
    if (this.#next !== next) return; // the session is over
    this.#limitAttempt();
    next.send(`${MARK}C${this.#secret} ${this.#attempts} ${this.#received}`);
  }

  /** @param {number} [code] @param {string} [reason] unless the gateway's E has given them */
  #finish(code, reason) {
    const end = this.#remoteEnd ?? { code, reason };
    // Acknowledgements lag, so without an E only a message that was never sent is known to be missing.
    const hasFailed = isRegular(end.code) && this.#outbox.holds(!this.#remoteEnd);
    this.#drop(true);
    this.#dropNext(true);
    this.#stop(...this.#timers.keys());
    this.#listeners.abort();
    this.#state = 'closed';
    this.onclose?.({ ...end, failure: hasFailed ? { code: 1006, reason: `messages not delivered: closed with ${end.code}` } : null });
  }

  /** Lets go of the connection: nothing that arrives on it later counts. @param {boolean} inOrder */
  #drop(inOrder = false) {
    const ws = this.#ws;
    this.#ws = null;
    this.#stop('watch', 'ack');
    abandon(ws, inOrder);
  }

  /** Ends the attempt to return. @param {boolean} inOrder */
  #dropNext(inOrder = false) {
    const ws = this.#next;
    this.#next = null;
    this.#stop('attempt', 'reply', 'return');
    abandon(ws, inOrder);
  }

  /** @param {string} name @param {number} ms @param {() => void} fn */
  #after(name, ms, fn) {
    this.#stop(name);
    this.#timers.set(name, this.#o.clock.setTimeout(() => {
      this.#timers.delete(name);
      fn();
    }, ms));
  }

  /** @param {...string} names of timers */
  #stop(...names) {
    for (const name of names) {
      if (this.#timers.has(name)) this.#o.clock.clearTimeout(this.#timers.get(name));
      this.#timers.delete(name);
    }
  }
}

/** @param {string} count from the gateway @returns {boolean} whether its leading zero says that no further message will count */
const isFinalCount = (count) => /^0\d/.test(count);

/** @param {any} ws a WebSocket, or none @param {boolean} inOrder with a closing handshake even if it can be spared */
function abandon(ws, inOrder) {
  if (!ws || ws.readyState > 1) return;
  if (!inOrder && ws.terminate) ws.terminate();
  else ws.close(...(ws.readyState === 1 ? [1000] : []));
}

/**
 * Returns a fetch whose streamed responses continue after a lost connection, if the gateway has kz:client.grace.
 * @param {{ fetch?: typeof globalThis.fetch, silence?: number, connectTimeout?: number }} options see kzfast.d.ts
 * @returns {typeof globalThis.fetch}
 */
export function createFetch({ fetch: send = (...args) => globalThis.fetch(...args), silence = SILENCE, connectTimeout = CONNECT_TIMEOUT } = {}) {
  return async function resumingFetch(input, init) {
    const request = input instanceof Request ? input : undefined;
    // The runtime hashes the whole body before it returns the response, so we could neither resume nor decode it.
    if (init?.integrity ?? request?.integrity) return send(input, init);
    const url = new URL(request?.url ?? String(input), globalThis.location?.href);
    const headers = new Headers(init?.headers ?? request?.headers);
    const method = (init?.method ?? request?.method ?? 'GET').toUpperCase();
    const signal = init?.signal ?? request?.signal;
    // A service worker may store what we get, and give it to a reader that cannot decode it.
    const decodes = typeof DecompressionStream === 'function' && !hasServiceWorker();
    // Another origin would need a preflight for a header of ours, also at the end of a redirect.
    const mayLeaveOrigin = url.origin === globalThis.location?.origin && (init?.redirect ?? request?.redirect ?? 'follow') === 'follow';
    if (globalThis.location && url.origin !== globalThis.location.origin) {
      input = withResume(url.href, decodes ? 'stream&.kresume=gzip' : 'stream');
      if (request) input = new Request(input, await contentsOf(request));
    } else {
      const handled = [decodes && 'gzip', mayLeaveOrigin && method === 'POST' && 'location'].filter(Boolean);
      headers.set('Kz-Session', 'stream');
      if (handled.length > 0) headers.set('Kz-Decodes', handled.join(', '));
    }
    let response;
    try {
      response = await send(input, { ...init, headers });
    } catch (e) { // which does not say whether a preflight was the cause
      if (mayLeaveOrigin && (method === 'GET' || method === 'HEAD') && e instanceof TypeError && !signal?.aborted) return send(input, init);
      throw e;
    }
    if (mayLeaveOrigin && method === 'POST' && response.status >= 301 && response.status <= 303 && response.headers.has('Kz-Location')) {
      response.body?.cancel().catch(() => {});
      const target = new URL(response.headers.get('Kz-Location'), response.url || url);
      if (!/^https?:$/.test(target.protocol)) throw new TypeError(`cannot follow a redirect to a ${target.protocol} URL`);
      const isForeign = target.origin !== url.origin;
      const get = { ...(request && optionsOf(request)), ...init, method: 'GET', body: undefined, headers: redirectedHeaders(headers, isForeign) };
      return withProperties(await (isForeign ? send : resumingFetch)(target.href, get), { redirected: true });
    }
    const hasSession = /^\S+ \S+ \d+$/.test(response.headers.get('Kz-Session') ?? '');
    const type = response.headers.get('Content-Type') ?? '';
    const isGzip = type.endsWith(GZIP_SUFFIX); // also if a proxy hides the session
    if (!(hasSession || isGzip) || !response.body) return response;

    const from = response.url || url.href;
    for (const name of [...headers.keys()]) {
      const isCredential = name === 'authorization' || name === 'cookie'; // which a redirect to another origin has not passed on
      if (/^(content-|if-|expect$|range$|kz-decodes$)/.test(name) || (isCredential && new URL(from).origin !== url.origin)) headers.delete(name);
    }
    const again = { ...init, method: 'GET', body: undefined, headers, credentials: init?.credentials ?? request?.credentials, cache: 'no-store' };
    let body = response.body;
    if (hasSession) {
      const download = new Download(response, from, again, signal, { send, silence, connectTimeout });
      body = new ReadableStream(download, { highWaterMark: READ_AHEAD, size });
    }
    const resumable = new Response(isGzip ? gunzip(body) : body, response);
    for (const name of ['Kz-Session', 'Kz-Ack', 'Kz-Key']) resumable.headers.delete(name);
    if (isGzip) resumable.headers.set('Content-Type', type.slice(0, -GZIP_SUFFIX.length));
    return withProperties(resumable, { url: withResume(from, ''), redirected: response.redirected, type: response.type });
  };
}

/** The result of createFetch with the default options. */
export const fetch = /* @__PURE__ */ createFetch();

/** @param {Response} response which may have been here before @param {Partial<Response>} properties for it and its clones @returns {Response} */
function withProperties(response, properties) {
  const clone = response.clone.bind(response);
  for (const [name, value] of Object.entries(properties)) Object.defineProperty(response, name, { value, configurable: true });
  return Object.defineProperty(response, 'clone', { value: () => withProperties(clone(), properties), writable: true, configurable: true });
}

/** @param {Request} request @returns {RequestInit} its options, without the body */
function optionsOf({ method, headers, credentials, mode, cache, redirect, referrerPolicy, keepalive, signal }) {
  return { method, headers, credentials, mode, cache, redirect, referrerPolicy, keepalive, signal };
}

/** @param {Request} request @returns {Promise<RequestInit>} what makes the same request for another URL */
async function contentsOf(request) {
  return { ...optionsOf(request), body: request.method === 'GET' || request.method === 'HEAD' ? undefined : await request.blob() };
}

/** @param {Headers} headers of a POST @param {boolean} isForeign @returns {Headers} those of the GET that follows its redirect */
function redirectedHeaders(headers, isForeign) {
  const isDropped = (name) => /^(content-(encoding|language|location|type)|kz-session|kz-decodes)$/.test(name) || (isForeign && name === 'authorization');
  return new Headers([...headers].filter(([name]) => !isDropped(name)));
}

/** @returns {boolean} whether a service worker sees our requests, or we run in one */
function hasServiceWorker() {
  try {
    return 'ServiceWorkerGlobalScope' in globalThis || Boolean(globalThis.navigator?.serviceWorker?.controller);
  } catch { // a sandboxed frame may not ask
    return false;
  }
}

/** @param {string} key @param {number} counter @param {string} command @returns {Promise<string>} the header Kz-Proof */
async function sign(key, counter, command) {
  const [{ subtle }, utf8] = [globalThis.crypto, new TextEncoder()];
  const hmac = await subtle.importKey('raw', utf8.encode(key), { name: 'HMAC', hash: 'SHA-256' }, false, ['sign']);
  const mac = new Uint8Array(await subtle.sign('HMAC', hmac, utf8.encode(`${counter} ${command}`)), 0, 16);
  return `${counter} ${Array.from(mac, (byte) => byte.toString(16).padStart(2, '0')).join('')}`;
}

/** @param {string} href @param {string} value '' for none @returns {string} href with that parameter .kresume, and the others as they were written */
function withResume(href, value) {
  const url = new URL(href);
  const others = url.search.slice(1).split('&').filter((p) => p !== '' && !p.startsWith('.kresume='));
  url.search = [...others, ...(value ? [`.kresume=${value}`] : [])].join('&');
  return url.href;
}

/** @returns {ReadableWritablePair} in Node.js 20.16 and later, a decoder that needs no trailer, like that of its own fetch */
function gzipDecoder() {
  const { process, Bun, Deno } = /** @type {any} */ (globalThis);
  const zlib = process?.versions?.node && !Bun && !Deno && process.getBuiltinModule?.('zlib');
  if (!zlib) return new DecompressionStream('gzip');
  return process.getBuiltinModule('stream').Duplex.toWeb(zlib.createGunzip({ finishFlush: zlib.constants.Z_SYNC_FLUSH }));
}

/**
 * Decompresses a body. Unlike with pipeThrough alone, its errors and a cancellation pass unchanged in every runtime.
 * @param {ReadableStream} body @returns {ReadableStream}
 */
function gunzip(body) {
  const source = body.getReader();
  const { readable, writable } = gzipDecoder();
  const [input, output] = [writable.getWriter(), readable.getReader()];
  let hasEnded = false;
  let isFlushed = false;
  let wake = () => {};
  const feed = async (controller) => {
    let tail = [];
    for (let next = await source.read(); !next.done; next = await source.read()) {
      tail = [...tail, ...next.value.slice(-4)].slice(-4);
      await input.write(next.value);
      if (controller.desiredSize <= 0) await new Promise((resolve) => { wake = () => resolve(null); });
    }
    // The standard fetch accepts gzip that ends early. A DecompressionStream fails, and may drop the output of its last
    // chunk, so we add one that has none.
    const endsInFlush = String(tail) === String(EMPTY_BLOCK.slice(-4));
    await input.write(new Uint8Array(endsInFlush ? EMPTY_BLOCK : []));
    [hasEnded, isFlushed] = [true, endsInFlush || tail.length === 0];
    await input.close();
  };
  const drain = async (controller) => {
    for (let next = await output.read(); !next.done; next = await output.read()) controller.enqueue(next.value);
  };
  const cancel = () => { for (const reader of [source, output]) reader.cancel().catch(() => {}); };
  return new ReadableStream({
    start(controller) {
      // Node may report corrupt data only after the last write, and an empty chunk does not save the output of its DecompressionStream.
      const isLoss = (e) => !hasEnded || e?.code === 'Z_DATA_ERROR' || ((e?.cause ?? e)?.code === 'Z_BUF_ERROR' && !isFlushed);
      const tasks = [feed, drain].map((task) => task(controller).catch((e) => { if (isLoss(e)) throw e; }));
      Promise.all(tasks).then(() => controller.close()).catch((e) => {
        controller.error(e);
        cancel();
      });
    },
    pull: () => wake(),
    cancel,
  });
}

/**
 * A Download is the source of a response body that asks the gateway for the rest whenever its connection is lost or silent.
 * A silent connection stays in use until the gateway has accepted a new one.
 */
class Download {
  /** @type {ReadableStreamDefaultReader<Uint8Array>} */
  #reader;
  #url;
  #init;
  #secret;
  #key; // signs our requests; null if the gateway has sent none, or the runtime has no WebCrypto
  #cancelProof; // made ahead, because a page that is being left cannot wait for it
  #grace;
  #o;
  #offset = 0; // bytes that the application has been given
  #position = 0; // of the reader, which is behind the offset while it repeats bytes of its predecessor
  #isReading = false;
  #isBroken = false; // the reader has failed
  #suspectedAt = 0; // the offset at which the reader last seemed silent
  /** @type {Promise<void> | null} */
  #reconnection = null;
  #endWait = () => {}; // between two returns
  /** @type {(error: unknown) => void} */
  #fail = () => {};
  #requests = 0;
  #returns = 0;
  #ackStep; // bytes between two acknowledgements; 0 if the gateway takes none
  #acked = 0;
  #ackFailures = 0;
  #isAcking = false;
  #hasAckArrived = false;
  #ended = new AbortController(); // the body is complete, has failed, or is not wanted any more
  #signal;

  /**
   * @param {Response} response the first
   * @param {string} url
   * @param {any} init of a return
   * @param {AbortSignal | null | undefined} signal of the application
   * @param {{ send: typeof globalThis.fetch, silence: number, connectTimeout: number }} o
   */
  constructor(response, url, init, signal, o) {
    const [id, secret, grace] = response.headers.get('Kz-Session').split(' ');
    [this.#url, this.#init, this.#secret, this.#grace, this.#signal, this.#o] = [withResume(url, id), init, secret, Number(grace), signal, o];
    this.#ackStep = Number(response.headers.get('Kz-Ack'));
    this.#reader = response.body.getReader();
    this.#key = globalThis.crypto?.subtle ? response.headers.get('Kz-Key') : null;
  }

  /** @param {ReadableStreamDefaultController} controller */
  async start(controller) {
    this.#fail = (error) => {
      this.cancel();
      controller.error(error);
    };
    const abort = () => this.#fail(this.#signal?.reason ?? exception('the page was left', 'AbortError'));
    if (this.#signal?.aborted) return abort();
    const untilEnd = { signal: this.#ended.signal };
    this.#signal?.addEventListener('abort', abort, untilEnd);
    // A page that is persisted may come back from the back/forward cache.
    if (!this.#init.keepalive) globalThis.addEventListener?.('pagehide', (e) => { if (!e.persisted) abort(); }, untilEnd);
    globalThis.addEventListener?.('online', () => this.#suspect(), untilEnd);
    if (this.#key) this.#cancelProof = await sign(this.#key, 0, 'cancel').catch(() => { this.#key = null; });
    this.#sleep(FIRST_ACK_DELAY).then(() => this.#acknowledge());
  }

  /** @param {ReadableStreamDefaultController} controller */
  async pull(controller) {
    while (!this.#ended.signal.aborted) {
      const reader = this.#reader;
      const timer = this.#o.silence > 0 ? setTimeout(() => this.#suspect(), this.#o.silence) : undefined;
      this.#isReading = true;
      const result = await reader.read().catch(() => null);
      this.#isReading = false;
      clearTimeout(timer);
      if (this.#ended.signal.aborted || reader !== this.#reader) continue;
      if (!result) {
        this.#isBroken = true;
        this.#endWait();
        await this.#reconnect();
      } else if (result.done) {
        this.#ended.abort();
        if (this.#ackStep && this.#offset > SMALL_BODY) this.#release('ack end');
        controller.close();
      } else {
        const overlap = this.#offset - this.#position;
        this.#position += result.value.byteLength;
        if (this.#position <= this.#offset) continue;
        this.#offset = this.#position;
        if (this.#owesAck()) this.#acknowledge();
        return controller.enqueue(overlap > 0 ? result.value.slice(overlap) : result.value);
      }
    }
  }

  // cancel tells the gateway, which would otherwise let the backend go on for the grace period.
  cancel() {
    if (this.#ended.signal.aborted) return;
    this.#ended.abort();
    this.#reader.cancel().catch(() => {});
    this.#release('cancel');
  }

  /** @param {string} what the last request of the session, which may outlive the page */
  #release(what) {
    this.#ask(what, { keepalive: true, signal: AbortSignal.timeout(this.#o.connectTimeout) }).catch(() => {});
  }

  #owesAck() { return this.#offset - this.#acked >= this.#ackStep; }

  // From the first acknowledgement on, the gateway pauses the backend rather than drop bytes that may not have arrived.
  async #acknowledge() {
    if (this.#isAcking || !this.#ackStep) return;
    this.#isAcking = true;
    while (this.#ackFailures < MAX_ACK_FAILURES && !this.#ended.signal.aborted) {
      const [offset, attempt] = [this.#offset, new AbortController()];
      const asking = this.#ask(`ack ${offset}`, { signal: attempt.signal }).catch(() => undefined);
      const response = await this.#unlessStalled(this.#o.connectTimeout, asking).catch(() => null);
      const status = response === null ? null : response?.status ?? 0;
      if (status === 204) {
        [this.#acked, this.#ackFailures, this.#hasAckArrived] = [offset, 0, true];
        if (this.#owesAck()) continue;
        break;
      }
      attempt.abort();
      // It has reached a backend, or a replica that cannot relay it. The stream is then better off without any.
      if (status === 200 || (status === 410 && !this.#hasAckArrived)) this.#ackFailures = MAX_ACK_FAILURES;
      if (status === null && this.#owesAck() && this.#hasAckArrived) this.#suspect();
      if (!this.#ended.signal.aborted) await this.#sleep(backOff(++this.#ackFailures, response, MIN_ACK_WAIT));
    }
    this.#isAcking = false;
  }

  #suspect() {
    if (!this.#isReading) return;
    this.#suspectedAt = this.#offset;
    this.#reconnect();
  }

  /** @returns {Promise<void>} the running reconnection, or a new one */
  #reconnect() {
    return this.#reconnection ??= this.#return().catch(this.#fail).finally(() => { this.#reconnection = null; });
  }

  // Makes returns until one is accepted, the old connection delivers again, or the stream is lost.
  async #return() {
    let [deadline, isBroken] = [Date.now() + this.#grace, false];
    for (let failures = 0; !this.#ended.signal.aborted && (this.#isBroken || this.#offset === this.#suspectedAt); failures++) {
      if (this.#isBroken && !isBroken) [deadline, isBroken, failures] = [Date.now() + this.#grace, true, 0]; // the grace period begins only now
      const [from, attempt] = [this.#offset, new AbortController()];
      const asking = this.#ask(String(from), { signal: attempt.signal }, ++this.#returns);
      const response = await this.#unlessStalled(this.#o.connectTimeout * 2 ** Math.min(3, failures), asking).catch(() => null);
      if (response?.status === 200 && response.headers.get('Kz-Session') === String(from) && !this.#ended.signal.aborted) {
        this.#reader.cancel().catch(() => {});
        [this.#reader, this.#position, this.#isBroken, this.#acked, this.#ackFailures] = [response.body.getReader(), from, false, from, 0];
        return;
      }
      attempt.abort();
      if (this.#ended.signal.aborted || this.#isBroken !== isBroken) continue;
      const isFinal = response && ![429, 502, 503, 504].includes(response.status);
      if (!isFinal && Date.now() < deadline) {
        await this.#waitToReturn(backOff(failures, response, deadline - Date.now()));
        continue;
      }
      if (!isBroken) await this.#waitToReturn(this.#o.silence || SILENCE); // bytes in transit may still arrive
      if (isBroken || (response?.headers.get('Kz-Session') === 'lost' && this.#isReading && this.#offset === from)) {
        throw new TypeError(`the stream was lost, and ${isFinal ? `resuming it got status ${response.status}` : 'could not be resumed in time'}`);
      }
    }
  }

  /** @param {number} ms at most; a reader that fails ends the wait */
  #waitToReturn(ms) { return this.#within(ms, new Promise((resolve) => { this.#endWait = () => resolve(null); })).catch(() => {}); }

  /** @param {number} ms */
  #sleep(ms) { return this.#within(ms, new Promise(() => {})).catch(() => {}); }

  /**
   * @param {string} what an offset, an acknowledgement or 'cancel' @param {RequestInit} init
   * @param {number} counter numbers the returns from 1 @returns {Promise<Response>}
   */
  async #ask(what, init, counter = 0) {
    const headers = new Headers(this.#init.headers);
    headers.set('Kz-Session', `${this.#secret} ${what}`);
    if (this.#key) headers.set('Kz-Proof', (what === 'cancel' && this.#cancelProof) || await sign(this.#key, counter, what));
    const url = hasServiceWorker() ? `${this.#url}&.kresume=${++this.#requests}` : this.#url; // its cache may ignore no-store and Vary
    const { send } = this.#o; // fetch takes no this
    const options = { ...this.#init, headers, redirect: 'manual', ...init }; // a login page must not get the secret
    return this.#returns > 0 ? sendWithoutHttp2(send, url, options) : send(url, options);
  }

  /**
   * Waits for a response, but fails if for ms neither that nor a byte of the stream arrives. On a slow link it waits behind those.
   * @template T @param {number} ms @param {Promise<T>} asking @returns {Promise<T>}
   */
  #unlessStalled(ms, asking) {
    let last = this.#offset;
    return this.#within(ms, asking, () => {
      const hasMoved = last !== this.#offset;
      last = this.#offset;
      return hasMoved;
    });
  }

  /**
   * Waits for promise, but fails after ms unless that is 0, when the browser gets a network, and at the end. waitsOn may grant another ms.
   * @template T @param {number} ms @param {Promise<T>} promise @param {() => boolean} waitsOn @returns {Promise<T>}
   */
  #within(ms, promise, waitsOn = () => false) {
    const over = new AbortController();
    let timer;
    return new Promise((resolve, reject) => {
      promise.then(resolve, reject);
      if (ms > 0) timer = setInterval(() => waitsOn() || reject(), ms);
      globalThis.addEventListener?.('online', reject, { signal: over.signal });
      this.#ended.signal.addEventListener('abort', reject, { signal: over.signal });
    }).finally(() => {
      clearInterval(timer);
      over.abort();
    });
  }
}

/**
 * Node would put a request on the HTTP/2 connection that has gone silent, and keeps that for up to two minutes. So we ask
 * its dispatcher for HTTP/1.1, which keeps the application's proxy and certificates. Other runtimes have no dispatcher.
 * @param {typeof globalThis.fetch} send @param {string} url @param {any} init @returns {Promise<Response>}
 */
async function sendWithoutHttp2(send, url, init) {
  const base = init.dispatcher ?? globalThis[Symbol.for('undici.globalDispatcher.2')];
  if (!base || !url.startsWith('https:')) return send(url, init);
  let isDispatched = false;
  const dispatcher = {
    dispatch(options, handler) {
      isDispatched = true;
      return base.dispatch({ ...options, allowH2: false }, handler);
    },
  };
  if (init.dispatcher) return send(url, { ...init, dispatcher });
  try {
    return await send(new Request(url, /** @type {any} */ ({ dispatcher })), init); // a dispatcher that send adds overrides that of a Request
  } catch (e) {
    if (isDispatched || init.signal.aborted) throw e;
    return send(url, init); // it may take no Request of this runtime
  }
}

/** @param {number} failures @param {Response | null | undefined} response to the last attempt @param {number} left ms @returns {number} ms */
function backOff(failures, response, left) {
  const requested = response ? retryAfter(response.status, response.headers.get('Retry-After'), Date.now()) : 0;
  return 1 + returnDelay(failures, requested, left, Math.random());
}

// Marks are those of one connection. Its first message decides whether it has any.
class Marks {
  #word; // in each of them; null: there are none

  constructor(asked = true) { if (!asked) this.#word = null; }

  /** @param {any} data of a message @returns {string | null} 'P' or 'G' for a mark, null for the application's */
  of(data) {
    const like = typeof data === 'string' && data.length > 18 && data[0] === MARK && 'PG'.includes(data[1]);
    const word = like ? data.slice(2, 18) : '';
    if (this.#word === undefined) this.#word = like && data[1] === 'P' ? word : null;
    return like && word === this.#word ? data[1] : null;
  }
}

// A Place is where a client is in a feed: so many messages behind the last one that the service has named.
class Place {
  #name = '';
  #count = 0;
  #hash = FNV;
  #held = null; // what has come since a handshake said the place: it is to come from there
  #take;

  /** @param {(event: any) => void} take is given what was held, if it does not come from there */
  constructor(take) { this.#take = take; }

  /** Whether a handshake has said the place, and the answer is not here. */
  get said() { return this.#held !== null; }

  /** @returns {string} the place, for a handshake */
  say() {
    if (this.#name) this.#held ??= [];
    return this.#count > 0 ? `${this.#name}.${this.#count}.${this.#hash.toString(16).padStart(8, '0')}` : this.#name;
  }

  /** @param {any} event @returns {boolean} whether it waits */
  holds(event) { return this.#held !== null && this.#held.push(event) > 0; }

  free() {
    const held = this.#held ?? [];
    this.#held = null;
    held.forEach(this.#take);
  }

  skip() { this.#held = null; }

  /** @param {string} name */
  reach(name) {
    this.#name = name;
    this.#count = 0;
    this.#hash = FNV;
  }

  /** @param {string | ArrayBuffer} data of a message */
  pass(data) {
    if (!this.#name) return;
    this.#count++;
    this.#hash = fnv(this.#hash, data);
  }
}

/**
 * What older programs use: ReconnectingWebSocket with callbacks that tell each change of state. It keeps
 * nothing that is sent without a connection, and the server hears nothing of it but ".kl=Y".
 */
export class Client {
  #socket;
  #state = 'connecting';

  constructor(uri, { binaryType = 'arraybuffer', onstate = null, onopen = null, onmessage = null, onclose = null, ...options } = {}) {
    const socket = new ReconnectingWebSocket(uri, { stableAfter: 60000, connectTimeout: 10000, ...options, maxQueued: 0, heartbeat: 0, moves: false, resume: false });
    const buffers = binaryType === 'nodebuffer';
    socket.binaryType = buffers ? 'arraybuffer' : binaryType;
    socket.onopen = (e) => {
      this.#enter('open', { member: e.member });
      if (this.#state === 'open') this.onopen?.(e);
    };
    socket.onmessage = (e) => {
      if (buffers && typeof e.data !== 'string') e = new MessageEvent('message', { data: globalThis.Buffer.from(e.data) });
      this.onmessage?.(e);
    };
    socket.onclose = (e) => this.#ended(e);
    socket.addEventListener('attempt', ({ attempt, code, reason }) => {
      if (code) this.#enter('waiting', { delay: 0, code, reason });
      if (this.#state !== 'closed') this.#enter('connecting', { attempt });
    });
    this.#socket = socket;
    Object.assign(this, { onstate, onopen, onmessage, onclose });
  }

  /** 'connecting', 'open', 'waiting' or 'closed'. */
  get state() { return this.#state; }

  get member() { return this.#socket.member; }

  get uri() { return this.#socket.url; }

  get protocol() { return this.#socket.protocol; }

  get bufferedAmount() { return this.#socket.bufferedAmount; }

  /** Sends a string or binary data. Returns false, and drops it, unless open. */
  send(data) { return this.#socket.send(data); }

  /** Ends the client for good; onclose is called before it returns. */
  close(code = 1000, reason = '') {
    this.#socket.close(code, reason);
    this.#socket.onmessage = null;
    this.#ended({ code, reason, willReconnect: false });
  }

  #ended({ code, reason, willReconnect, delay }) {
    if (this.#state === 'closed') return;
    if (!willReconnect) this.#enter('closed', { code, reason });
    if (!willReconnect || this.#state === 'open') this.onclose?.({ code, reason, willReconnect });
    if (this.#state !== 'closed') this.#enter('waiting', { delay, code, reason });
  }

  #enter(state, detail) {
    this.#state = state;
    this.onstate?.({ state, uri: this.uri, ...detail });
  }
}

/**
 * 1013 is no failure: a backend may send it while it prepares for this very client.
 * @param {number} code @param {boolean} wasBrief @param {boolean} served whether it has brought a message
 * @returns {boolean} whether a connection that has ended with code never got going
 */
function isBackendFailure(code, wasBrief, served) {
  return wasBrief && (code === 1011 || code === 1014 || (!served && code === 1012));
}

// Cookies are what the hosts of one client have set (RFC 6265, without Domain),
// among them the one by which a balancer knows the member a client had.
class Cookies {
  #all = [];

  // keep takes those of the answer res that url gave.
  keep(url, res, now) {
    for (const line of res.headers['set-cookie'] ?? []) {
      const [pair, ...attributes] = line.split(';').map((s) => s.trim());
      const at = pair.indexOf('=');
      if (at < 1) continue;
      const c = { host: url.host, name: pair.slice(0, at), pair, path: url.path.replace(/\/[^/]*$/, '') || '/', until: Infinity };
      for (const a of attributes) {
        const [, name, value] = /^([^=]*)=?(.*)$/.exec(a);
        switch (name.toLowerCase()) {
          case 'path': if (value[0] === '/') c.path = value; break;
          case 'expires': c.until = c.aged ? c.until : Date.parse(value) || 0; break;
          case 'max-age': c.until = now + Number(value) * 1000; c.aged = true; break;
          case 'secure': c.secure = true; break;
        }
      }
      this.#all = this.#all.filter((o) => o.host !== c.host || o.name !== c.name || o.path !== c.path);
      if (c.until > now) this.#all.push(c);
    }
  }

  forgetAffinity() { this.#all = this.#all.filter((c) => !/^(__Host-|__Secure-)?gwha-/.test(c.name)); }

  // of is the Cookie header for a request for url, '' for none.
  of(url, now) {
    const within = (path) => url.path === path || url.path.startsWith(path.endsWith('/') ? path : path + '/');
    return this.#all
      .filter((c) => c.host === url.host && c.until > now && within(c.path) && (!c.secure || url.secure))
      .map((c) => c.pair).join('; ');
  }
}

// address is a WebSocket URI in parts: href without a fragment, and name, as a person knows it.
// React Native's URL misreads what is not http: there a URI stays as it was written.
function address(uri, base) {
  const standard = new URL('ws://H').href === 'ws://h/';
  const whole = standard ? new URL(uri, base).href : String(uri);
  const [, , s, user = '', host, port = '', path, search] = /^(ws|http)(s?):\/\/([^/?#]*@)?([^/?#]+?)(:\d+)?(?=[/?#]|$)([^?#]*)\??([^#]*)/.exec(whole) ?? [];
  if (!host) throw new TypeError(`not a WebSocket URI: ${uri}`);
  const query = search.split('&').filter((p) => p !== '' && p !== '.kl=Y' && !/^\.(kh|kmove|kback|kpos|kresume)=/.test(p)).join('&');
  const rest = `${host}${port}${path || '/'}${query && '?' + query}`;
  return { href: `ws${s}://${user}${rest}`, name: `ws${s}://${rest}`, secure: s === 's', host, path: path || '/', query };
}

/**
 * @param {any} req a handshake of the package 'ws' @param {string} href its URL @param {string} cookie what our jar has for it
 * @returns {boolean} whether it has subprotocols, or a header that the application's WebSocket class would send to any host
 */
function sendsCredentials(req, href, cookie) {
  const isHarmless = (name) => /^(host|connection|upgrade|origin|user-agent|sec-websocket-(key|version|extensions))$/.test(name) ||
    (name === 'cookie' && req.getHeader(name) === cookie) || (name === 'authorization' && /^\w+:\/\/[^/]*@/.test(href));
  return !(req.getHeaderNames?.() ?? []).every(isHarmless);
}

/**
 * Tells a redirect to a login page from that of a balancer, by the rules in docs/reference/client-libraries.md.
 * @param {string} original the URI of the application @param {string} from the URI that has sent res
 * @param {any} res a redirect @param {boolean} hasCredentials see sendsCredentials
 * @returns {URL | null} the location, if it may be a login page and would get credentials of the application
 */
function loginPage(original, from, res, hasCredentials) {
  const { statusCode: status, headers: { location, 'content-length': length } } = res;
  const base = from.replace(/^ws/, 'http');
  if (!URL.canParse(location, base)) return null; // and is not followed
  const [start, to] = [new URL(original), new URL(location, base)];
  if (!to.protocol.startsWith('http') || to.host === start.host || to.host === new URL(from).host) return null;
  const addsParameter = [...to.searchParams.keys()].some((name) => !start.searchParams.has(name) && !name.startsWith('.k'));
  if (addsParameter) return hasCredentials || start.search ? to : null; // the parameter may hold our URL, and a token in its query
  if (!hasCredentials) return null;
  if (res.headers['kz-redirect'] === 'login') return to;
  const hasMoved = status === 301 || status === 308 || (to.pathname === start.pathname && to.pathname !== '/');
  const hasBalancerSpelling = res.rawHeaders.includes('location') && /\/\/[^/?#]+:\d+/.test(location);
  return hasMoved || (status === 302 && length === '0' && (to.search || hasBalancerSpelling)) ? null : to;
}

const exception = (message, name) => new (globalThis.DOMException ?? Error)(message, name);

// subprotocols is a list of them; it throws as WebSocket does.
function subprotocols(list) {
  list = [list ?? []].flat();
  if (new Set(list).size < list.length || !list.every((p) => /^[\w!#$%&'*+.^`|~-]+$/.test(p))) {
    throw exception(`not a list of subprotocols, each once: ${list}`, 'SyntaxError');
  }
  return list;
}

// checkClose throws on what no WebSocket takes, in each state alike.
function checkClose(code, reason) {
  if (!(code >= 1000 && code < 1016) && !(code >= 3000 && code < 5000)) throw exception(`no close code: ${code}`, 'InvalidAccessError');
  if (size(reason) > 123) throw exception('a reason has at most 123 bytes', 'SyntaxError');
}

// callsHandlers reports whether the runtime calls on… of a target by itself, as happy-dom and workerd do.
function callsHandlers(target) {
  let called = false;
  target.onprobe = () => { called = true; };
  target.dispatchEvent(new Event('probe'));
  delete target.onprobe;
  return called;
}

// size is the length of data in bytes, of text in UTF-8.
function size(data) {
  const bytes = data?.byteLength ?? data?.size;
  if (bytes !== undefined) return bytes;
  const text = String(data);
  let n = text.length;
  for (let i = 0; i < text.length; i++) {
    const c = text.charCodeAt(i);
    if (c > 0x7f) n += c > 0x7ff && (c < 0xd800 || c > 0xdfff) ? 2 : 1;
  }
  return n;
}

// copy is data as it is now: the application may use its buffer again.
const copy = (data) => (data?.byteLength === undefined ? data : new Uint8Array(data.buffer ?? data, data.byteOffset ?? 0, data.byteLength).slice());

// word is what nobody says by chance.
const word = (random) => Array.from({ length: 16 }, () => Math.floor(random() * 36).toString(36)).join('');

// directive is the text behind U+F0FF of a message 'N' or 'R...', else null.
function directive(data) {
  if (data?.byteLength !== undefined) {
    const b = new Uint8Array(data);
    if (b[0] !== 0xef || b[1] !== 0x83 || b[2] !== 0xbf || (b[3] !== 0x4e && b[3] !== 0x52)) return null;
    data = decodeURIComponent(Array.from(b, (x) => '%' + x.toString(16).padStart(2, '0')).join('')); // React Native may have no TextDecoder
  }
  if (typeof data !== 'string' || data[0] !== MARK) return null;
  const text = data.slice(1);
  return text === 'N' || text[0] === 'R' ? text : null;
}

const FNV = 0x811c9dc5;

// fnv goes on with a hash of FNV-1a: by the length of data in 4 bytes, and data, text in UTF-8.
function fnv(hash, data) {
  const add = (byte) => { hash = Math.imul(hash ^ byte, 0x01000193) >>> 0; };
  const n = size(data);
  for (const shift of [24, 16, 8, 0]) add((n >>> shift) & 0xff);
  if (typeof data !== 'string') {
    new Uint8Array(data).forEach(add);
    return hash;
  }
  for (let i = 0; i < data.length; i++) {
    const c = data.codePointAt(i);
    if (c < 0x80) {
      add(c);
      continue;
    }
    let more = c > 0x7ff ? 2 : 1; // bytes behind the first one
    if (c > 0xffff) {
      more = 3;
      i++;
    }
    add(((0xff00 >> (more + 1)) & 0xff) | (c >> (6 * more)));
    while (more-- > 0) add(0x80 | ((c >> (6 * more)) & 0x3f));
  }
  return hash;
}

/**
 * The wait in ms after a failed return: the server's Retry-After, and up to as much again or the backoff as jitter.
 * Retry-After counts for a quarter of the time that is left at most, so that waiting does not lose the session.
 * @param {number} failures @param {number} requested ms @param {number} left ms @param {number} random from 0 to 1
 */
function returnDelay(failures, requested, left, random) {
  const least = Math.max(Math.min(requested, left / 4), 0);
  return least + random * Math.max(least, Math.min(MAX_RETURN_DELAY, RETURN_DELAY * 2 ** failures));
}

// retryAfter is the header's wish in ms, of a 503 or 429: seconds or an HTTP date, at most an hour.
function retryAfter(status, value, now) {
  if (!value || (status !== 503 && status !== 429)) return 0;
  const ms = /^\d+$/.test(value) ? Number(value) * 1000 : Date.parse(value) - now;
  return Math.min(Math.max(ms || 0, 0), 3600000);
}
