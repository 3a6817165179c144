package gateway

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/big"
	"net"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/gateway/listeners/accept"
	"github.com/kzfast/kzfast/internal/gateway/listeners/datagrams"
	"github.com/kzfast/kzfast/internal/gateway/login"
	"github.com/kzfast/kzfast/internal/gateway/reload/upgrade"
	"github.com/kzfast/kzfast/internal/kaazing"
	"github.com/kzfast/kzfast/internal/kaazing/emulation"
	"github.com/kzfast/kzfast/internal/kaazing/wseclient"
	"github.com/kzfast/kzfast/internal/reverse"
	"github.com/kzfast/kzfast/internal/service/broadcast"
	"github.com/kzfast/kzfast/internal/service/directory"
	"github.com/kzfast/kzfast/internal/service/download"
	"github.com/kzfast/kzfast/internal/service/httpproxy"
	"github.com/kzfast/kzfast/internal/service/proxy"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/streaming"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/snapshot/columns"
	"github.com/kzfast/kzfast/internal/snapshot/inherit"
	"github.com/kzfast/kzfast/internal/upstream"
	"github.com/kzfast/kzfast/internal/upstream/outage"
	"github.com/kzfast/kzfast/internal/util/latency"
	"github.com/kzfast/kzfast/wsproto"
	"github.com/kzfast/kzfast/wsproto/wse"
)

// A generator makes the snapshot of an event loop for the gateway of a snapshotRig.
type generator struct {
	*sample
	*snapshotRig
	loop upgrade.LoopState
}

// The bits of engine.Kept.State that a sample uses.
const connPaused, connClosing = 1 << 0, 1 << 4

// socket returns the descriptor of a new connection to the backend.
func (g *generator) socket(network string) int {
	c, err := net.Dial(network, g.backEnd.String())
	if err != nil {
		g.t.Fatal(err)
	}
	defer c.Close()
	return inherit.Copy(c)
}

// add puts k among the streams, and its number into a field.
func (g *generator) add(number *int, k *accept.KeptStream) *accept.KeptStream {
	*number, g.numbers[number] = len(g.streams), true
	g.streams = append(g.streams, *k) // there is room: the marks of its fields stay valid
	return &g.streams[*number]
}

// stream adds a connection whose timer and limits are up to whoever continues it.
func (g *generator) stream(number *int, port netip.AddrPort) *accept.KeptStream {
	k := g.add(number, &accept.KeptStream{Conn: engine.Kept{FD: g.socket("tcp"), Port: port}})
	g.change(&k.Conn.Timer, &k.Conn.High, &k.Conn.Limit, &k.Conn.State)
	return k
}

// busyStream adds a connection with all that the engine knows of one.
func (g *generator) busyStream(number *int) {
	k := random[accept.KeptStream](g.sample)
	k.UDP, k.BackEnd, k.Paused, k.Joined, k.Nobody = nil, netip.AddrPort{}, false, 0, false
	k.ByProxy = k.ByProxy && !k.Proxied
	c := &k.Conn
	c.FD, c.Port, c.State, c.Limit, c.High = g.socket("tcp"), g.web, connPaused, c.Limit<<16, c.High<<8
	c.Lent[0].Bytes, c.Lent[0].Sent, c.Lent[0].Lent = slices.Repeat(c.Lent[0].Bytes, 4096), 0, true
	if c.TLS != nil {
		c.TLS.Suite, c.TLS.Told, c.TLS.Chain = tls.TLS_AES_256_GCM_SHA384, c.TLS.Ended, g.certificate()
	}
	g.add(number, k)
}

func (g *generator) certificate() []byte {
	key, template := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), &x509.Certificate{SerialNumber: big.NewInt(g.Int64())}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		g.t.Fatal(err)
	}
	return der
}

// conversation adds what as one of a service.
func (g *generator) conversation(service string, by session.Carrier, what any) {
	k := random[session.Snapshot](g.sample)
	k.ID, k.Route, k.Carrier, k.What = uint32(len(g.loop.SessionRows)+1), g.routeOf(service), by, what
	k.State, k.Arrival, k.Origin = session.StateOpen, k.Arrival%3, "https://"+k.Origin+".example"
	k.Done = partlyRead(&k.Out)
	g.loop.SessionRows = append(g.loop.SessionRows, *k)
}

// partlyRead makes sent a workload of minutes, and returns a part of that.
func partlyRead(sent *session.Volume) (done session.Workload) {
	sent.Bytes, sent.Messages = sent.Bytes+1<<20, sent.Messages+2000
	return session.Workload{Reading: time.Minute, Handling: 30 * time.Second}
}

func (g *generator) message() any { return random[session.KeptMessage](g.sample) }

func (g *generator) decoder(k *wsproto.KeptDecoder) {
	if k != nil {
		k.Head, k.UTF8, k.Flags = append(k.Head, 1), [3]uint8{2, 0xA0, 0xBF}, k.Flags|0x07
	}
}

func (g *generator) anyWebSocket(port netip.AddrPort) *websocket.WebSocketSnapshot {
	k := random[websocket.WebSocketSnapshot](g.sample)
	k.Throttle = nil
	g.stream(&k.Transport, port)
	g.decoder(k.Decoder)
	if !k.PongOwed {
		k.Pong = nil
	}
	return k
}

func (g *generator) webSocket(receiver any) *websocket.WebSocketSnapshot {
	k := g.anyWebSocket(g.web)
	k.Receiver, k.Deflates, k.Mask, k.State = receiver, false, [4]byte{}, 0
	k.In, k.Out, k.Done = session.Volume{}, session.Volume{}, session.Workload{}
	if k.Deflate != nil && !k.Deflate.Open {
		k.Deflate.Message = nil
	}
	if k.Deflate != nil && k.Deflate.InFrame { // the parts of such a frame leave as whole frames
		k.InFrame = false
	} else if k.Deflate != nil {
		k.Deflate.Part = nil
	}
	if k.Extension != nil {
		k.Extension.Out.Held %= 4
	}
	return k
}

// echoWebSocket is for a service that forwards no Close frame, so its answer is due as soon as the client's has come.
func (g *generator) echoWebSocket(receiver any) *websocket.WebSocketSnapshot {
	k := g.webSocket(receiver)
	if k.Deflate != nil { // only a backend can read messages with context
		k.Deflate.Terms.ClientContext = false
	}
	if c := k.Closing; c != nil && c.Own.Code == 0 {
		c.Own = c.Peer
	}
	return k
}

func (g *generator) dialedWebSocket() *websocket.WebSocketSnapshot {
	k := g.anyWebSocket(netip.AddrPort{})
	k.Heartbeat, k.Mover, k.Deflate, k.Extension, k.State = nil, "", nil, nil, k.State%2
	k.Done = partlyRead(&k.Out)
	if k.State == session.StateClosing && k.Closing == nil {
		k.Closing = new(websocket.Closing)
	}
	return k
}

func (g *generator) byteStream(port netip.AddrPort, receiver any) *session.StreamSnapshot {
	k := random[session.StreamSnapshot](g.sample)
	k.Throttle = nil
	g.stream(&k.Transport, port)
	if k.Receiver = receiver; k.Datagrams {
		k.Message = g.message()
	}
	k.Done = partlyRead(&k.Out)
	if receiver != nil {
		k.In, k.Out, k.Done, k.SinceSent = session.Volume{}, session.Volume{}, session.Workload{}, 0
	}
	if !k.Framed {
		k.Part = nil
	}
	return k
}

// udp adds a client by datagrams, whose backend is one too.
func (g *generator) udp() {
	near, far := &session.StreamSnapshot{Datagrams: true}, &session.StreamSnapshot{Datagrams: true}
	far.In, far.Done = *random[session.Volume](g.sample), partlyRead(&far.Out)
	pair := g.pair("udp", far)
	near.Receiver = pair
	client := random[datagrams.KeptClient](g.sample)
	client.Accept = g.datagrams
	g.add(&near.Transport, &accept.KeptStream{Conn: engine.Kept{FD: -1}, UDP: client})
	g.add(&far.Transport, &accept.KeptStream{Conn: engine.Kept{FD: g.socket("udp")}, BackEnd: g.backEnd, Paused: pair.FarHeld})
	g.conversation("udp", session.Datagrams, near)
}

func (g *generator) dialedEmulated() *wseclient.EmulatedSnapshot {
	k := random[wseclient.EmulatedSnapshot](g.sample)
	k.State, k.Message = k.State%2, g.message()
	g.wseDecoder(&k.Decoder)
	g.stream(&k.Down.Transport, netip.AddrPort{})
	if k.Up != nil {
		g.stream(&k.Up.Transport, netip.AddrPort{})
	}
	return k
}

func (g *generator) wseDecoder(k *wse.KeptDecoder) {
	k.State = 2 // inside a payload, where it holds bytes
}

func (g *generator) fields() []byte { return fmt.Appendf(nil, "Name:%d\n", g.Uint32()) }

func (g *generator) inner() *kaazing.KeptInner {
	k := random[kaazing.KeptInner](g.sample)
	if k.CORS, k.Fields = g.fields(), g.fields(); !k.Request {
		k.Fields, k.Host, k.Below, k.Query, k.Secure = nil, nil, nil, nil, false
	}
	return k
}

func (g *generator) outlet(k *streaming.KeptOutlet) {
	g.change(&k.Receiving) // estimated anew
	if g.coin() {          // the client is between two requests
		k.Stream, k.Held, k.Padding, k.Sum, k.Size = -1, false, 0, 0, 0
		return
	}
	g.stream(&k.Stream, g.web)
	k.Waits, k.Expected = 0, false
}

func (g *generator) request(k *session.RequestSnapshot) {
	g.stream(&k.Stream, g.web)
	if k.CORS, k.Renewed = g.fields(), g.fields(); !k.Recorded {
		k.Method, k.Path, k.Agent, k.User, k.Access = "", "", "", "", session.Access{}
	}
}

func (g *generator) events(receiver any) *streaming.EventsSnapshot {
	k := random[streaming.EventsSnapshot](g.sample)
	k.Receiver, k.Partial, k.Cut = receiver, g.message(), []byte("€")[:2]
	g.outlet(&k.Outlet)
	k.Outlet.Padding, k.Outlet.Sum, k.Outlet.Size = 0, 0, 0 // only emulated WebSockets are padded with gzip
	g.change(&k.Outlet.High)                                // by its service
	return k
}

func (g *generator) emulated(receiver any) *emulation.EmulatedSnapshot {
	k := random[emulation.EmulatedSnapshot](g.sample)
	k.Receiver, k.Partial = receiver, g.message()
	if g.outlet(&k.Outlet); receiver != nil {
		g.change(&k.Outlet.High) // by its service
	}
	if k.Poll != nil {
		g.request(&k.Poll.Request)
		g.change(&k.Outlet.Waits, &k.Outlet.Expected) // a poll ends the wait for the client
	}
	if k.Upload != nil {
		g.request(&k.Upload.Request)
		g.wseDecoder(&k.Upload.Decoder)
	}
	return k
}

func (g *generator) relay(backEnd string) *front.RelaySnapshot {
	k := random[front.RelaySnapshot](g.sample)
	k.Throttle = nil
	var cursor wsproto.Cursor
	cursor.Skip([]byte{0x82, 126, 1, 0, 0}[:g.IntN(6)])
	k.BackEnd, k.Frames = backEnd, append(cursor.Append(nil), byte(1+g.IntN(3)))
	k.ClientFrames = cursor.Append(nil)
	k.ToClient.Done, k.ToServer.Done = partlyRead(&k.ToClient.Sent), partlyRead(&k.ToServer.Sent)
	if backEnd == "" {
		k.HashKey, k.Pin, k.RelayedTo = 0, 0, netip.AddrPort{}
	}
	g.busyStream(&k.Near)
	g.stream(&k.Far, netip.AddrPort{})
	return k
}

// visit is a request in flight.
func (g *generator) visit(visitor any) *front.RequestContextSnapshot {
	k := random[front.RequestContextSnapshot](g.sample)
	k.Visitor, k.Chunked = visitor, !k.Unframed && (k.Chunked || k.Encoding != nil)
	if k.Unframed { // a compressed response is always chunked
		k.Encoding = nil
	}
	g.request(&k.Request)
	return k
}

func (g *generator) proxiedRequest(connected bool) *httpproxy.RequestSnapshot {
	k := random[httpproxy.RequestSnapshot](g.sample)
	k.BackEnd, k.Redirect = g.backEndAt("http"), g.backEndAt("http")+k.Redirect
	k.QueuedAt = g.began.Add(-k.Queued)
	if connected {
		k.Addr, k.Unsent = g.backEnd, nil
		g.stream(&k.Stream, netip.AddrPort{})
	} else {
		k.Addr, k.Relayed, k.Stream = netip.AddrPort{}, false, -1
		if k.Own { // it follows from the head
			k.Unsent = append([]byte("GET / HTTP/1.1\r\nAuthorization: NTLM ann\r\n\r\n"), k.Unsent...)
		}
	}
	return k
}

func (g *generator) download() *download.DownloadSnapshot {
	f, err := os.Open(os.DevNull)
	if err != nil {
		g.t.Fatal(err)
	}
	defer f.Close()
	k := random[download.DownloadSnapshot](g.sample)
	k.FD = inherit.Copy(f)
	return k
}

// life is the state of a login with a limit. Package login does not export its type.
func (g *generator) life(inner any) any {
	all := columns.Registered()
	k := all[slices.IndexFunc(all, func(k any) bool { return fmt.Sprintf("%T", k) == "*login.timeoutSnapshot" })]
	v := reflect.ValueOf(k).Elem()
	g.fill(v)
	v.FieldByName("Ticket").SetBytes(random[login.CachedLogin](g.sample).Append(nil))
	v.FieldByName("Inner").Set(reflect.ValueOf(inner))
	return k
}

func (g *generator) pair(scheme string, far any) *proxy.PairSnapshot {
	k := random[proxy.PairSnapshot](g.sample)
	g.fitPair(k, scheme, far)
	k.Left = nil
	return k
}

func (g *generator) fitPair(k *proxy.PairSnapshot, scheme string, far any) {
	k.Far, k.BackEnd, k.Dialing, k.Closing = far, g.backEndAt(scheme), true, false
	switch far := far.(type) { // a backend is paused by its pair
	case *websocket.WebSocketSnapshot:
		far.Paused = k.FarHeld
	case *wseclient.EmulatedSnapshot:
		far.Paused = k.FarHeld
	}
	if scheme == "tcp" { // the pair of a TCP client always has one
		k.Stream = random[proxy.StreamSnapshot](g.sample)
	}
	if k.Stream != nil {
		k.Stream.IsActive = k.Stream.IsActive || k.Stream.IsTransfer
		k.Stream.HadTransfer = k.Stream.HadTransfer && !k.Stream.IsTransfer
		k.Stream.IsUpload = k.Stream.IsUpload && (k.Stream.IsTransfer || k.Stream.HadTransfer)
	}
	if !k.Asked {
		k.Close = nil
	}
	if k.HasHead = scheme == "ws"; !k.HasHead { // only that service sends a PROXY header
		k.Head = nil
	}
	if scheme != "ws" { // only that service hands clients over
		k.Trip = nil
	}
	if k.Trip != nil {
		g.fitReplay(k.Trip)
		k.Trip.QueuedAt = time.Time{}
		if k.Trip.Travels = false; k.Trip.NoToken {
			k.Trip.Token = nil
		}
	}
}

// closingPair has let its backend go.
func (g *generator) closingPair() *proxy.PairSnapshot {
	k := g.pair("ws", nil)
	k.BackEnd, k.Dialing, k.Closing, k.Trip = "", false, true, nil
	k.RelayedTo, k.Asked, k.Close = netip.AddrPort{}, false, nil
	return k
}

// travellingPair is between two backends, and dials the next one.
func (g *generator) travellingPair() *proxy.PairSnapshot {
	k := g.pair("ws", nil)
	k.Far = &websocket.WebSocketSnapshot{Transport: -1}
	k.Trip, k.BackEnd, k.RelayedTo = random[proxy.HandoverSnapshot](g.sample), "", netip.AddrPort{}
	k.Trip.Travels, k.Trip.Moved, k.Trip.NoToken = true, true, false
	k.Trip.QueuedAt = g.began.Add(-k.Trip.Since)
	g.fitReplay(k.Trip)
	g.change(&k.Dialing)
	return k
}

func (g *generator) fitReplay(k *proxy.HandoverSnapshot) {
	held := g.replayBuffer()
	k.From, k.Sent, k.Records, k.Open, k.Partly = held.First, held.Count, held.Records, held.InMessage, held.Truncated
}

func (g *generator) histogram() []byte {
	var h latency.Histogram
	h.Add(time.Duration(g.IntN(1000)) * time.Millisecond)
	return h.Encode()
}

func (g *generator) outage(list []outage.KeptBackEnd, uri string) {
	k := &list[0]
	if k.URI, k.Took = uri, g.histogram(); !k.Untold {
		k.Clients = 0
	}
}

func (g *generator) proxyLoop() *proxy.LoopSnapshot {
	k, uri := random[proxy.LoopSnapshot](g.sample), g.backEndAt("tcp")
	gone := &k.Leaving[0]
	g.fitPair(gone, "tcp", g.byteStream(netip.AddrPort{}, nil))
	gone.Left, gone.Close, gone.Asked = random[proxy.LeaverSnapshot](g.sample), nil, false
	if gone.Left.Service, gone.Left.Accept = "tcp", "tcp://"+g.raw.String(); !gone.Left.HasBye {
		gone.Left.Code, gone.Left.Reason = 0, ""
	}
	k.Prepared[0].BackEnd, k.Prepared[0].Far = uri, g.byteStream(netip.AddrPort{}, nil)
	g.outage(k.BackEnds, uri)
	k.Places, k.Moves = random[upstream.Snapshot](g.sample), random[proxy.HandoverStatsSnapshot](g.sample)
	k.Places.Tested, k.Places.Handshakes = nil, nil
	k.Places.Places[0].URI, k.Places.Places[0].Addr, k.Moves.Gaps = uri, g.backEnd, g.histogram()
	return k
}

func (g *generator) feedLoop(scheme string) *broadcast.KeptLoop {
	k := random[broadcast.KeptLoop](g.sample)
	k.Late[0].Frames = append([]byte{0x82, 3}, k.Late[0].Frames...)
	s := random[broadcast.KeptService](g.sample)
	k.Service = s
	g.outage(s.BackEnds, g.backEndAt(scheme))
	if scheme == "udp" {
		s.Connection, s.BackEnds[0].URI = nil, "udp://"+g.feed.String()
		s.Sockets[0].BackEnd, s.Sockets[0].Interface, s.Sockets[0].FD = s.BackEnds[0].URI, "", g.socket("udp")
		g.change(&s.Word, &s.Next, &s.Began, &k.Late) // it has no kz:resume
		return k
	}
	s.Sockets, s.Connection = nil, random[broadcast.KeptConnection](g.sample)
	c := s.Connection
	c.BackEnd, c.Far, c.Said.Message, c.End, c.Length = g.backEndAt(scheme), g.byteStream(netip.AddrPort{}, nil), g.message(), "\n", 0
	return k
}

func (g *generator) subscriber(feed *broadcast.KeptLoop) *broadcast.KeptSubscriber {
	k := random[broadcast.KeptSubscriber](g.sample)
	k.Said.Message, k.Next, k.Since = g.message(), 0, ""
	if k.Behind {
		k.Next = feed.First
	}
	return k
}

// carried adds the client of a tunnel, as a joint to a socket.
func (g *generator) carried(k *engine.CarriedSnapshot) {
	var socket, conn int
	g.stream(&socket, netip.AddrPort{})
	k.FD = -2 - len(g.streams)
	joint := g.add(&conn, &accept.KeptStream{Conn: engine.Kept{FD: k.FD}, Joined: socket + 1})
	g.change(&joint.Conn.FD) // it is numbered anew
}

func (g *generator) wire(transport *int, decoder *wsproto.KeptDecoder) {
	s := g.stream(transport, netip.AddrPort{})
	s.Nobody = true
	g.change(&s.Conn.Pending) // both sides bind their names again
	g.decoder(decoder)
}

func (g *generator) tunnels(outer bool) *reverse.Snapshot {
	k := random[reverse.Snapshot](g.sample)
	link, single := &k.Links[0], &k.Singles[0]
	if link.Wire == nil {
		link.Open, link.Part, link.Begun = false, nil, true
	} else {
		g.wire(&link.Wire.Transport, link.Wire.Decoder)
	}
	link.Streams[0].Name, single.Name = tunnelName, tunnelName
	g.carried(&link.Streams[0].Conn)
	g.wire(&single.Wire.Transport, single.Wire.Decoder)
	if outer {
		link.Door, link.Loop, link.Loops, link.Begun, link.Binding = reverse.Endpoint{}, 0, 0, false, nil
		single.Door, single.Bound = reverse.Endpoint{}, false
		if g.coin() {
			link.Binding = fmt.Appendf(nil, `{"names":[{"name":%q}]}`, tunnelName)
			g.change(&link.Log, &link.News) // it is answered again
		}
	} else {
		link.Binding, link.Next = nil, 0
		reflect.ValueOf(&link.Peer).Elem().SetZero()
		single.Peer = link.Peer
		g.change(&link.Log) // it binds its names again
	}
	switch {
	case single.Conn != nil:
		g.carried(single.Conn)
		single.Door, single.Bound = reverse.Endpoint{}, false
	case outer:
		single.In, single.Out = nil, nil
	default:
		single.Out = nil
	}
	return k
}

func (g *generator) tally(service string, by session.Carrier, dialed bool) session.KeptTally {
	k := random[session.KeptTally](g.sample)
	c := &k.Counts
	k.Route, k.Carrier, k.Dialed = g.routeOf(service), by, dialed
	c.Opened -= c.Open()
	c.Buffered, c.Queued, c.LastFaultAt = 0, 0, time.Time{}
	for _, codes := range []*session.Codes{&c.ClientCodes, &c.ServerCodes, &c.Faults} {
		clear(codes[1:])
	}
	clear(c.Statuses[:])
	for i := range c.Statuses { // Outages is used only once they are full
		c.CountStatus(400 + i)
	}
	return *k
}

// all generates something of every kind.
func (g *generator) all() {
	l := &g.loop
	l.Uptime = *random[time.Duration](g.sample)
	feed := g.feedLoop("tcp")
	l.ServiceRows = []upgrade.ServiceState{
		{Name: "tcp", What: g.proxyLoop()}, {Name: "feed", What: feed}, {Name: "udp feed", What: g.feedLoop("udp")},
		{Name: "at " + g.meeting, What: g.tunnels(true)}, {Name: "to " + g.backEndAt("ws"), What: g.tunnels(false)},
	}
	g.conversation("echo", session.WebSockets, g.echoWebSocket(nil))
	g.conversation("echo", session.WebSockets, g.echoWebSocket(g.inner()))
	g.conversation("ws", session.WebSockets, g.webSocket(g.life(g.pair("ws", g.dialedWebSocket()))))
	g.conversation("ws", session.WebSockets, g.webSocket(g.life(g.closingPair())))
	g.conversation("ws", session.WebSockets, g.webSocket(g.life(g.travellingPair())))
	g.conversation("wse", session.Emulations, g.emulated(g.pair("wse", g.dialedEmulated())))
	g.conversation("tcp", session.Raw, g.byteStream(g.raw, g.pair("tcp", g.byteStream(netip.AddrPort{}, nil))))
	g.conversation("feed", session.EventStream, g.events(g.subscriber(feed)))
	g.conversation("echo", session.Emulations, g.emulated(nil))
	g.conversation("balancer", session.Relays, g.relay(""))
	l.SessionRows[len(l.SessionRows)-1].State = session.State(g.IntN(2))
	g.conversation("http", session.Requests, g.relay(g.backEndAt("http")))
	for _, visitor := range []any{g.proxiedRequest(true), g.proxiedRequest(false), g.download(), random[directory.SendingSnapshot](g.sample)} {
		g.conversation("http", session.Requests, g.visit(visitor))
	}
	g.conversation("ws", session.WebSockets, g.resumableSocket())
	g.conversation("http", session.Requests, g.resumableStream())
	g.udp()
	l.Tallies = []session.KeptTally{g.tally("feed", session.WebSockets, g.coin()), g.tally("tcp", session.Raw, true)}
	l.Tallies[1].Counts.Opened += 2 // for its client, and for one that has left

	l.Requests, l.Arrivals, l.Endings = make([]accept.KeptRequest, 1), make([]accept.KeptRequest, 1), make([]int, 1)
	l.Requests[0].Read, l.Arrivals[0].Read = fmt.Append(nil, "GET /", g.Uint32()), []byte("PROXY TCP4 ")[:1+g.IntN(10)]
	g.stream(&l.Requests[0].Stream, g.web)
	g.stream(&l.Arrivals[0].Stream, g.behindProxy)
	ending := g.stream(&l.Endings[0], g.web)
	ending.Conn.State, ending.Conn.Pending = connClosing, g.fields()
	l.StreamRows = g.streams
}
