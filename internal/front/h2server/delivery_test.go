package h2server

import "testing"

// newBusyRig has two streams that have written in turn, to a socket that still holds bytes. It returns the first one.
func newBusyRig(t *testing.T) (*rig, *served) {
	r := newRig(t, func(h *served) { h.Write([]byte("HTTP/1.1 200 OK\r\n\r\nevent")) })
	r.ask(1, true, get("/")...)
	r.ask(3, true, get("/")...)
	r.say()
	r.conn.Queued = 1
	return r, r.opened[0]
}

func (r *rig) acknowledgePings() {
	r.hear()
	for _, ping := range r.pings {
		r.framer.WritePing(true, ping)
	}
	r.pings = nil
	r.say()
}

func TestStreamIsSendingUntilItsBytesHaveArrived(t *testing.T) {
	for name, arrive := range map[string]func(*rig){
		"the socket empties":     func(r *rig) { r.conn.Queued = 0 },
		"a ping is acknowledged": (*rig).acknowledgePings,
	} {
		t.Run(name, func(t *testing.T) {
			r, first := newBusyRig(t)
			if !first.Sending() {
				t.Fatal("bytes count as received because another stream has written behind them")
			}
			first.Close()
			r.opened[1].Write([]byte("event"))
			if !first.Sending() {
				t.Fatal("bytes count as received because their response is complete")
			}
			arrive(r)
			first.Sending() // the end of the response needs a second ping
			arrive(r)
			if first.Sending() {
				t.Error("the stream is still sending")
			}
		})
	}
}

func TestPingConfirmsOnlyEarlierBytes(t *testing.T) {
	r, first := newBusyRig(t)
	for range 3 {
		first.Write([]byte("event"))
		r.opened[1].Write([]byte("event"))
		first.Sending()
	}
	r.hear()
	if len(r.pings) != 1 {
		t.Fatalf("%d pings are under way, want 1", len(r.pings))
	}
	r.acknowledgePings()
	if !first.Sending() {
		t.Fatal("a ping has confirmed bytes that were written after it")
	}
	r.acknowledgePings()
	if first.Sending() {
		t.Error("the stream is still sending after the second ping")
	}
}
