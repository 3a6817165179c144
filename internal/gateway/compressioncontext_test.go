package gateway

import (
	"bytes"
	"compress/flate"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/gobwas/ws"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// A contextSender compresses with context takeover, so that its messages refer to earlier ones.
type contextSender struct {
	*frameEnd
	out bytes.Buffer
	w   *flate.Writer
}

func withContext(e *frameEnd) *contextSender {
	s := &contextSender{frameEnd: e}
	s.w = testkit.Must(flate.NewWriter(&s.out, flate.BestCompression))
	return s
}

func (s *contextSender) sendCompressed(text string) ws.Frame {
	s.out.Reset()
	s.w.Write([]byte(text))
	s.w.Flush()
	f := ws.NewTextFrame(bytes.TrimSuffix(s.out.Bytes(), []byte("\x00\x00\xff\xff")))
	f.Header.Rsv = ws.Rsv(true, false, false)
	s.sendFrame(f)
	return f
}

// repeatsTo sends text twice, which must reach to unchanged. The second message is only a reference to the first.
func (s *contextSender) repeatsTo(to *frameEnd, text string) {
	s.t.Helper()
	to.wantCompressed(s.sendCompressed(text))
	to.wantCompressed(s.sendCompressed(text))
}

func (e *frameEnd) wantClose(want ws.StatusCode) {
	e.t.Helper()
	f := e.next()
	if got, _ := ws.ParseCloseFrameData(f.Payload); f.Header.OpCode != ws.OpClose || got != want {
		e.t.Fatalf("got opcode %d with %.60q, want a Close frame with %d", f.Header.OpCode, f.Payload, want)
	}
}

// withTerms returns a request target at which the backend responds to an offer with terms.
func withTerms(terms string) string { return "/?terms=" + url.QueryEscape(terms) }

var contextText = strings.Repeat("Grüße aus Köln, ", 20)

func TestPlainProxyPassesOnWhatTheEndsAgree(t *testing.T) {
	t.Parallel()
	const name = "permessage-deflate"
	for _, mode := range []string{"back-end", "enabled"} {
		r := newFrameRig(t, framePath{kind: "proxy"}, "")
		r.commit(r.config("", "<kz:ws.compression>"+mode+"</kz:ws.compression>"))
		for _, tt := range []struct{ offer, forwarded, terms string }{
			{name + "; client_max_window_bits", name + "; client_max_window_bits", name},
			{name + "; client_max_window_bits", name + "; client_max_window_bits", name + "; server_max_window_bits=12; client_max_window_bits=12"},
			{name + "; server_max_window_bits=9, " + name, name + "; server_max_window_bits=9, " + name, name + "; server_max_window_bits=9"},
			{name + "; server_max_window_bits=10", name + "; server_max_window_bits=10", name + "; server_max_window_bits=10"},
			{"x-webkit-deflate-frame, " + name + "; unknown, " + name, name, name},
		} {
			r.offers.Store(0)
			client, backend := r.open(withTerms(tt.terms), "Sec-WebSocket-Extensions: "+tt.offer)
			if backend.extensions != tt.forwarded || client.extensions != tt.terms || r.offers.Load() != 1 {
				t.Fatalf("%s, %+v: %d offers of %q, answered with %q", mode, tt, r.offers.Load(), backend.extensions, client.extensions)
			}
			withContext(client).repeatsTo(backend, contextText)
			withContext(backend).repeatsTo(client, contextText)
			backend.passes(client, ws.OpText, contextText) // Compressing it would change the client's context.
		}
	}
}

// The client is accepted first, so it has to allow for the context that the backend may keep.
func TestOwnHandshakeToleratesTheBackendsContext(t *testing.T) {
	t.Parallel()
	r := newFrameRig(t, framePath{kind: "proxy"}, "")
	r.commit(loadKzfastFile(t, serviceXML("app", "proxy", "ws://"+r.at+"/", "<connect>ws://"+r.back+withTerms("permessage-deflate")+"</connect>"+
		"<accept-options><kz:ws.compression>enabled</kz:ws.compression></accept-options>"+
		"<connect-options><kz:connect.request>own</kz:connect.request></connect-options>")))
	client, backend := r.open("/", deflateOffer)
	if want := "permessage-deflate; client_no_context_takeover"; client.extensions != want {
		t.Fatalf("the client got %q, want %q", client.extensions, want)
	}
	withContext(backend).repeatsTo(client, contextText)
	backend.passes(client, ws.OpText, contextText)
	backend.wantCompressed(withContext(client).sendCompressed(contextText))

	client, backend = r.open("/", "Sec-WebSocket-Extensions: permessage-deflate; server_no_context_takeover")
	if !client.deflates || backend.deflates || r.offers.Load() != 1 {
		t.Errorf("a client that forbids context got %q, and its backend %q, after %d offers", client.extensions, backend.extensions, r.offers.Load())
	}
}

func TestPlainProxyNeverDialsTwice(t *testing.T) {
	t.Parallel()
	for target, want := range map[string]int{
		"/?strict":                               http.StatusBadRequest,
		withTerms("permessage-deflate; unknown"): http.StatusBadGateway,
	} {
		r := newFrameRig(t, framePath{kind: "proxy"}, "")
		if got := r.status(target, deflateOffer); got != want || r.offers.Load() != 1 {
			t.Errorf("%s: got %d after %d offers, want %d after 1", target, got, r.offers.Load(), want)
		}
	}
}

// Only a client that asks for resumption needs independent messages.
func TestOrdinaryClientKeepsContextAtAProxyWithGrace(t *testing.T) {
	t.Parallel()
	r := newFrameRig(t, framePath{kind: "proxy", grace: true}, "")
	client := r.dial("/", deflateOffer)
	if client.extensions != "permessage-deflate" {
		t.Fatalf("the client got %q", client.extensions)
	}
	withContext(client).repeatsTo(r.nextBackend(), contextText)
}

func TestClientWithHeartbeatsKeepsNoContext(t *testing.T) {
	t.Parallel()
	const beat = "\uf0ffHk3v9"
	r := newFrameRig(t, framePath{kind: "proxy"}, "")
	client := r.dial(withTerms("permessage-deflate")+"&.kh=k3v9", deflateOffer)
	if want := "permessage-deflate; client_no_context_takeover"; client.extensions != want {
		t.Fatalf("the client got %q, want %q", client.extensions, want)
	}
	client.want(ws.OpText, beat)
	backend := withContext(r.nextBackend())
	for range 2 {
		withContext(client).sendCompressed(beat)
		client.want(ws.OpText, beat)
		withContext(client).sendCompressed(contextText)
		backend.want(ws.OpText, contextText)
		backend.repeatsTo(client, contextText)
	}
}

func TestSizeLimitHoldsForMessagesWithContext(t *testing.T) {
	t.Parallel()
	r := newFrameRig(t, framePath{kind: "proxy"}, "")
	r.commit(r.config("", "<ws.maximum.message.size>64k</ws.maximum.message.size>"))
	client, backend := r.open(withTerms("permessage-deflate"), deflateOffer)
	sender := withContext(client)
	sender.repeatsTo(backend, strings.Repeat("\xff", 64<<10)) // The backend checks the UTF-8.
	sender.sendCompressed(strings.Repeat("\xff", 64<<10+1))
	client.wantClose(ws.StatusMessageTooBig)
	if f := backend.next(); f.Header.OpCode.IsData() {
		t.Errorf("the backend got %d bytes of the message", len(f.Payload))
	}
}

func TestSessionWithContextSurvivesReloads(t *testing.T) {
	t.Parallel()
	r := newFrameRig(t, framePath{kind: "proxy"}, "")
	client, backend := r.open(withTerms("permessage-deflate"), deflateOffer)
	up, down := withContext(client), withContext(backend)
	for _, tt := range []struct{ properties, compression string }{
		{"", "back-end"}, {"", "enabled"}, {"", "disabled"},
		{"<kz:client.grace>5 minutes</kz:client.grace>", "back-end"}, {"<kz:handover>restart</kz:handover>", "back-end"},
	} {
		r.commit(r.config(tt.properties, "<kz:ws.compression>"+tt.compression+"</kz:ws.compression>"))
		up.repeatsTo(backend, contextText)
		down.repeatsTo(client, contextText)
		backend.passes(client, ws.OpText, contextText)
	}
	backend.send(ws.OpClose, closeServiceRestart+"#0") // No other backend has the context, so the client has to reconnect.
	client.wantClose(1012)
}

// Another type of service would have to decompress the client's messages.
func TestSessionWithContextEndsWithItsProxy(t *testing.T) {
	t.Parallel()
	r := newFrameRig(t, framePath{kind: "proxy"}, "")
	client, _ := r.open(withTerms("permessage-deflate"), deflateOffer)
	r.commit(loadKzfastFile(t, serviceXML("app", "echo", "ws://"+r.at+"/", "")))
	client.wantClose(1012)
}

func TestContextPassesThroughTwoTiers(t *testing.T) {
	t.Parallel()
	inner, outer := newFrameRig(t, framePath{kind: "proxy"}, ""), newFrameRig(t, framePath{kind: "proxy"}, "")
	outer.commit(loadKzfastFile(t, serviceXML("app", "proxy", "ws://"+outer.at+"/",
		"<connect>ws://"+inner.at+"/</connect><connect-options><kz:connect.host>back-end</kz:connect.host></connect-options>")))
	client := outer.dial(withTerms("permessage-deflate"), deflateOffer)
	backend := inner.nextBackend()
	withContext(client).repeatsTo(backend, contextText)
	withContext(backend).repeatsTo(client, contextText)
}
