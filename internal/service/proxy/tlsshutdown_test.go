package proxy

import (
	"encoding/binary"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/internal/session/clientlimit"
	"github.com/kzfast/kzfast/internal/testutil/looptest"
	"github.com/kzfast/kzfast/wsproto"
)

// tlsRecord returns a TLS record with n encrypted bytes.
func tlsRecord(n int) string {
	return string(binary.BigEndian.AppendUint16([]byte{23, 3, 3}, uint16(n))) + strings.Repeat("x", n)
}

var (
	closeNotify, paddedCloseNotify = tlsRecord(19), tlsRecord(528)
	finalRequest                   = tlsRecord(22)
	sizeOfCloseNotify              = strings.Repeat("x", len(closeNotify))
)

// The loss of one TLS record is not reported, whether its write fails or it comes after the close. Any other loss is.
func TestOnlyOneLostTLSRecordIsNoLoss(t *testing.T) {
	for name, tt := range map[string]struct {
		lost   []string
		isLoss bool
	}{
		"close_notify":           {[]string{closeNotify}, false},
		"padded close_notify":    {[]string{paddedCloseNotify}, false},
		"plain text of its size": {[]string{sizeOfCloseNotify}, true},
		"a part of a record":     {[]string{paddedCloseNotify[:len(closeNotify)]}, true},
		"two records at once":    {[]string{finalRequest + closeNotify}, true},
		"two records in turn":    {[]string{finalRequest, closeNotify}, true},
	} {
		t.Run("refused/"+name, func(t *testing.T) {
			r, near := newRig(t, Options{}), new(looptest.Conn)
			r.w.AcceptStream(&session.Request{Client: endedConn{near}}, &session.Route{Service: r.s}, session.Raw, new(clientlimit.Claim))
			client, far := near.Handler.(*session.Stream), r.last(1)
			far.Connect()
			client.EOF()
			for _, p := range tt.lost {
				far.Says(p)
			}
			near.Handler.Closed(syscall.EPIPE)
			if client.IsIncomplete() != tt.isLoss {
				t.Errorf("incomplete is %v, want %v", client.IsIncomplete(), tt.isLoss)
			}
		})
		t.Run("discarded/"+name, func(t *testing.T) {
			_, near, far := connectedStream(t)
			client := near.Handler.(*session.Stream)
			far.Handler.Closed(syscall.ECONNRESET)
			for _, p := range tt.lost {
				client.Discarded([]byte(p))
			}
			if client.IsIncomplete() != tt.isLoss {
				t.Errorf("incomplete is %v, want %v", client.IsIncomplete(), tt.isLoss)
			}
		})
	}
}

func TestResetAfterTLSShutdownIsNoLoss(t *testing.T) {
	for name, tt := range map[string]struct {
		before, reply, after string // The client sends before and after, and the backend its reply in between.
		wait                 time.Duration
		isLoss               bool
	}{
		"unread close_notify":   {before: finalRequest + closeNotify, reply: closeNotify},
		"padded":                {before: finalRequest + paddedCloseNotify, reply: paddedCloseNotify},
		"crossing close_notify": {before: finalRequest, reply: closeNotify, after: closeNotify},
		"no reply":              {before: finalRequest + closeNotify, isLoss: true},
		"unread request":        {before: finalRequest, reply: tlsRecord(80), after: finalRequest + closeNotify, isLoss: true},
		"unread upload":         {before: strings.Repeat(tlsRecord(16<<10), 3), reply: closeNotify, isLoss: true},
		"late reset":            {before: finalRequest + closeNotify, reply: closeNotify, wait: 2 * time.Second, isLoss: true},
		"plain text":            {before: sizeOfCloseNotify, reply: sizeOfCloseNotify, after: sizeOfCloseNotify, isLoss: true},
	} {
		t.Run(name, func(t *testing.T) {
			r, near, far := innerEnd(t)
			client := near.Handler.(interface{ IsIncomplete() bool })
			far.Says("S")
			near.send(wsproto.OpBinary, tt.before)
			if tt.reply != "" {
				far.Says(tt.reply)
			}
			if tt.after != "" {
				near.send(wsproto.OpBinary, tt.after)
			}
			near.send(wsproto.OpClose, normalClose)
			r.l.Advance(tt.wait)
			far.Handler.Closed(syscall.ECONNRESET)
			if client.IsIncomplete() != tt.isLoss {
				t.Errorf("incomplete is %v, want %v", client.IsIncomplete(), tt.isLoss)
			}
		})
	}
}
