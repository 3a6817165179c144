package accept

import (
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/front/h2server"
	"github.com/kzfast/kzfast/internal/httpproto/http1"
	"github.com/kzfast/kzfast/internal/httpproto/http2"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/websocket"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
	"github.com/kzfast/kzfast/internal/transport"
	"github.com/kzfast/kzfast/internal/upstream/dialer"
	"github.com/kzfast/kzfast/internal/upstream/h2client"
)

// A spyConn has every ability, and records which ones are used.
type spyConn struct {
	fakeConn
	calls []string
}

func (c *spyConn) saw(method string) bool { c.calls = append(c.calls, method); return true }

func (c *spyConn) HasEOF() bool                          { return c.saw("HasEOF") }
func (c *spyConn) Sending() bool                         { return c.saw("Sending") }
func (c *spyConn) Backlog() (int64, bool)                { return 7, c.saw("Backlog") }
func (c *spyConn) Unanswered() time.Duration             { c.saw("Unanswered"); return time.Second }
func (c *spyConn) WriteSize() int                        { c.saw("WriteSize"); return 7 }
func (c *spyConn) CheckReset() bool                      { return c.saw("CheckReset") }
func (c *spyConn) LocalAddr() netip.AddrPort             { c.saw("LocalAddr"); return c.fakeConn.LocalAddr() }
func (c *spyConn) Control(func(int) error) error         { c.saw("Control"); return nil }
func (c *spyConn) CloseWithReset()                       { c.saw("CloseWithReset") }
func (c *spyConn) ResetStream(uint32) bool               { return c.saw("ResetStream") }
func (c *spyConn) Verify()                               { c.saw("Verify") }
func (c *spyConn) Retired() bool                         { return c.saw("Retired") }
func (c *spyConn) Receipts() transport.Receipts          { c.saw("Receipts"); return nil }
func (c *spyConn) DeliversWholeReads() bool              { return c.saw("DeliversWholeReads") }
func (c *spyConn) CloseWrite() bool                      { return c.saw("CloseWrite") }
func (c *spyConn) SendFile(int, int64, int) (int, error) { c.saw("SendFile"); return 7, nil }
func (c *spyConn) SpliceFrom(int, int) int               { c.saw("SpliceFrom"); return 7 }

// A layer wraps a connection as the gateway does.
type layer func(session.Transport) session.Transport

func stackOn(t session.Transport, layers []layer) session.Transport {
	for _, wrap := range layers {
		t = wrap(t)
	}
	return t
}

var (
	// innerProxy is the client that the PROXY protocol names. It is a trusted proxy itself.
	innerProxy  = netip.MustParseAddrPort("10.0.0.2:4000")
	proxiedPort = &port{proxies: proxies{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("127.0.0.1/32")}}
)

func viaPROXY(t session.Transport) session.Transport { return asClient(innerProxy, t.(accepted)) }

func viaHeader(t session.Transport) session.Transport {
	return requestAt(proxiedPort, "X-Forwarded-For: 192.0.2.1")(t)
}

func requestAt(p *port, header string) layer {
	return func(t session.Transport) session.Transport {
		var r http1.Request
		testkit.Must(r.Parse([]byte("GET / HTTP/1.1\r\nHost: h\r\n"+header+"\r\n\r\n"), http1.Limits{}))
		return p.clientOf(t, &r)
	}
}

func viaHTTP2(t session.Transport) (opened session.Transport) {
	const get = "\x00\x00\x06\x01\x05\x00\x00\x00\x01" + "\x82\x87\x84\x01\x01h" // HEADERS for https://h/
	o := &h2server.Options{MaxHeadBytes: 1024, Open: func(s *h2server.Stream) session.Handler {
		opened = stream{s}
		return session.Ignore{}
	}}
	h2server.NewWorker(new(looptest.Loop[session.Transport])).Open(t, o).Data(append(http2.AppendSettings([]byte(http2.Preface)), get...))
	return opened
}

func viaThrottle(t session.Transport) session.Transport {
	w := front.NewWorker(new(looptest.Loop[session.Transport]), 0, new(front.Options))
	link := websocket.AcceptLink(w.Worker, t, new(session.Route), false, websocket.DiscardLink{})
	return new(session.ThrottleSnapshot).Restore(&link.Entry, t, new(session.Stream), session.Unframed)
}

func viaDatagrams(t session.Transport) (opened session.Transport) {
	session.AsDatagrams(func(t session.Transport) session.Handler {
		opened = t
		return session.Ignore{}
	})(t)
	return opened
}

func viaDialedTLS(t session.Transport) session.Transport {
	o := new(dialer.OverTLS)
	o.Transport = t
	return o
}

func viaGRPC(t session.Transport) session.Transport {
	c, _ := h2client.Open(t, nil, h2client.Options{Scratch: new(h2client.Scratch)})
	return c
}

// invoke calls a method of t with zero arguments, and returns the results.
func invoke(t session.Transport, method string) (results []any) {
	m := reflect.ValueOf(t).MethodByName(method)
	args := make([]reflect.Value, m.Type().NumIn())
	for i := range args {
		args[i] = reflect.Zero(m.Type().In(i))
	}
	for _, v := range m.Call(args) {
		results = append(results, v.Interface())
	}
	return results
}

// Each row lists the abilities that reach the connection at the bottom of a stack. No other ability may.
func TestAbilitiesOfWrapperStacks(t *testing.T) {
	var (
		queries   = []string{"HasEOF", "Sending", "Backlog", "Unanswered", "CheckReset", "LocalAddr", "Control", "CloseWithReset", "WriteSize", "ResetStream", "Verify", "Retired", "Receipts"}
		halfClose = slices.Concat(queries, []string{"CloseWrite"})
		all       = slices.Concat(halfClose, []string{"DeliversWholeReads", "SendFile", "SpliceFrom"})
		shared    = []string{"Backlog", "LocalAddr"} // a stream leaves the socket of its siblings alone
	)
	for name, tt := range map[string]struct {
		layers []layer
		reach  []string
	}{
		"PROXY":                      {[]layer{viaPROXY}, all},
		"header":                     {[]layer{viaHeader}, all},
		"PROXY, header":              {[]layer{viaPROXY, viaHeader}, all},
		"throttle":                   {[]layer{viaThrottle}, halfClose},
		"PROXY, header, throttle":    {[]layer{viaPROXY, viaHeader, viaThrottle}, halfClose},
		"datagrams":                  {[]layer{viaDatagrams}, queries},
		"PROXY, datagrams, throttle": {[]layer{viaPROXY, viaDatagrams, viaThrottle}, queries},
		"HTTP2":                      {[]layer{viaHTTP2}, shared},
		"PROXY, HTTP2, header":       {[]layer{viaPROXY, viaHTTP2, viaHeader}, shared},
		"dialed TLS":                 {[]layer{viaDialedTLS}, halfClose},
		"dialed TLS, gRPC":           {[]layer{viaDialedTLS, viaGRPC}, queries},
	} {
		for _, ability := range all {
			spy := new(spyConn)
			spy.Remote = netip.MustParseAddrPort("10.0.0.1:4000")
			top := stackOn(spy, tt.layers)
			spy.calls = nil
			got := invoke(top, ability)
			reached := slices.Contains(spy.calls, ability)
			if want := slices.Contains(tt.reach, ability); reached != want {
				t.Errorf("%s: %s reaches the connection: got %v, want %v", name, ability, reached, want)
			} else if want := invoke(spy, ability); reached && !slices.Equal(got, want) {
				t.Errorf("%s: %s returns %v, want %v", name, ability, got, want)
			}
		}
	}
}

func TestInputIsNotSplicedPastAThrottle(t *testing.T) {
	var _ engine.Splicer = new(session.Stream) // the handler behind the throttle
	spy := new(spyConn)
	viaThrottle(spy)
	if _, ok := spy.Handler.(engine.Splicer); ok {
		t.Errorf("%T lets the kernel move bytes that it should meter", spy.Handler)
	}
}
