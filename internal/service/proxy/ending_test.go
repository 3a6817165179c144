package proxy

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/mode"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// What a client is told when its back end refuses, is silent, breaks off or ends,
// by what counts as an outage; KAAZING Gateway's client is always told 1000.
func TestOutageCodes(t *testing.T) {
	ws := &session.Dialing{Host: backEnd, Target: "/"}
	fin := func(f *looptest.Conn) { f.Connect(); f.Handler.EOF(); f.Handler.Closed(nil) }
	const normal, broken, restart, later = wsproto.CodeNormal, wsproto.CodeInternalError, wsproto.CodeServiceRestart, wsproto.CodeTryAgainLater
	tests := []struct {
		name    string
		dialing *session.Dialing
		end     func(*looptest.Conn)
		want    [3]wsproto.Code // by Outage
	}{
		{"refused", nil, func(f *looptest.Conn) { f.Handler.Closed(syscall.ECONNREFUSED) }, [3]wsproto.Code{later, later, normal}},
		{"silent", nil, func(f *looptest.Conn) { f.Handler.Closed(fmt.Errorf("dial: %w", os.ErrDeadlineExceeded)) }, [3]wsproto.Code{later, later, normal}},
		{"no port free", nil, func(f *looptest.Conn) { f.Handler.Closed(fmt.Errorf("dial: %w", syscall.EADDRNOTAVAIL)) }, [3]wsproto.Code{later, later, normal}},
		{"reset", nil, func(f *looptest.Conn) { f.Connect(); f.Handler.Closed(syscall.ECONNRESET) }, [3]wsproto.Code{restart, restart, normal}},
		{"ended", nil, fin, [3]wsproto.Code{restart, normal, normal}},
		{"ws, no answer", ws, func(f *looptest.Conn) { f.Connect(); f.Handler.Timeout(); f.Handler.Closed(nil) }, [3]wsproto.Code{later, later, normal}},
		{"ws, refused", ws, func(f *looptest.Conn) { f.Connect(); f.Says("HTTP/1.1 404 Not Found\r\n\r\n") }, [3]wsproto.Code{later, later, normal}},
		{"ws, ended without Close", ws, func(f *looptest.Conn) { f.Connect(); f.Says(answerOf(t, f)); f.Handler.EOF() }, [3]wsproto.Code{restart, restart, normal}},
		{"ws, garbage", ws, func(f *looptest.Conn) { f.Connect(); f.Says(answerOf(t, f)); f.Says("\xff\xff") }, [3]wsproto.Code{broken, broken, normal}},
		{"ws, Close 1000", ws, func(f *looptest.Conn) { f.Connect(); f.Says(answerOf(t, f)); f.Says("\x88\x02\x03\xe8") }, [3]wsproto.Code{normal, normal, normal}},
	}
	for _, tt := range tests {
		for _, vendor := range []bool{false, true} {
			for o, want := range tt.want {
				t.Run(fmt.Sprint(tt.name, ", outage ", o, ", vendor ", vendor), func(t *testing.T) {
					r := newRig(t, Options{Outage: mode.Outage(o), Targets: []Target{{Addrs: addrs(backEnd), WebSocket: tt.dialing}}})
					defer r.s.Stop()
					c := r.openFor(&session.Request{Kaazing: vendor})
					tt.end(r.last(1))
					if vendor {
						want = normal
					}
					c.closedWith(t, want)
				})
			}
		}
	}
}

// A FIN would tell a TCP client that its upload has arrived, or that its download is empty.
func TestStreamWithoutABackendIsResetInEveryOutageMode(t *testing.T) {
	for o := range mode.Never + 1 {
		r := newRig(t, Options{Outage: o})
		near := r.acceptTCP("a file")
		r.last(1).Handler.Closed(syscall.ECONNREFUSED)
		wantEnd(t, fmt.Sprint("client in mode ", o), near, "reset")
	}
}

// The operator reads of each back end why it failed and how many clients that cost,
// and that it works again.
func TestOutageIsLogged(t *testing.T) {
	for _, o := range []mode.Outage{mode.AnyEnd, mode.Failure, mode.Never} {
		synctest.Test(t, func(t *testing.T) { testOutageLog(t, o) })
	}
}

func testOutageLog(t *testing.T, o mode.Outage) {
	var log bytes.Buffer
	r := newRig(t, Options{
		Outage:  o,
		Logger:  slog.New(slog.NewTextHandler(&log, nil)),
		Targets: []Target{{Addrs: addrs("127.0.0.1:1"), URI: "tcp://first"}, {Addrs: addrs("127.0.0.1:2"), URI: "tcp://second"}},
	})
	defer r.s.Stop()
	for range 3 {
		r.open("")
		for range 2 {
			r.l.Dials[len(r.l.Dials)-1].Handler.Closed(syscall.ECONNREFUSED)
		}
	}
	time.Sleep(time.Minute / 2)
	synctest.Wait()
	for _, want := range []string{
		`msg="back end failed" backend=tcp://first reason="nothing listens there: connection refused" clients=0` + "\n",
		`msg="back end failed" backend=tcp://second reason="nothing listens there: connection refused" clients=3` + "\n",
	} {
		if strings.Count(log.String(), want) != 1 {
			t.Errorf("want once %s in\n%s", want, log.String())
		}
	}
	log.Reset()
	r.joined()
	if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, `"back end works again" backend=tcp://first`) {
		t.Errorf("then %q", got)
	}
}
