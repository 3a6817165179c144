package reverse

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/kzfast/kzfast/engine"
	"github.com/kzfast/kzfast/internal/session"
	"github.com/kzfast/kzfast/wsproto"
)

// A link is a multiplexed tunnel that survives the loss of its connection. This type holds the logic that both gateways
// share; [outerLink] and [innerLink] embed it. It belongs to one loop, and is the handler of its connection.
type link struct {
	id         string
	loop       *engine.Loop
	side       linkSide
	state      linkState
	created    time.Time
	conn       *tunnelConn // nil while disconnected or closed
	partial    []byte      // the start of an incomplete frame
	maxPayload int

	replay   replayBuffer
	received uint64 // total bytes of reliable frames received
	ackSent  uint64 // the value of received in the last ack
	rtt      rttEstimator

	lastFlush  time.Time
	burst      int    // consecutive writes, each within burstGap of the previous flush
	flushLater func() // flush as a method value, allocated once

	streams map[uint32]*stream
	clients map[*Name]int // number of streams by name
	blocked []*stream     // streams that are waiting for space to send, oldest first
	orphans streamSet     // the shard's set of streams that have outlived their link

	// Timeouts count ticks rather than time, so that a loop which was stalled itself does not blame the peer.
	ticks       uint32
	silentTicks int   // ticks since the last input
	downTicks   int   // ticks since the connection closed, counted from 1; 0 while it is open
	downErr     error // why the connection closed
}

type linkState uint8

const (
	linkDisconnected linkState = iota // waiting for a connection
	linkHandshaking                   // connected, but the peer has not said where to resume
	linkEstablished
	linkClosed
)

// A linkSide is the part of a link that differs between the outer and the inner gateway.
type linkSide interface {
	// handleFrame handles a frame that does not belong to an open stream.
	handleFrame(f frame) error
	// stateChanged is called when the result of isAlive may have changed.
	stateChanged()
	// linkClosed is called once, before the streams are reset.
	linkClosed(err error)
}

const (
	suspectTicks = 5                     // ticks of silence after which the connection is presumed dead
	burstGap     = 50 * time.Microsecond // the longest gap between the frames of a burst
	ackThreshold = 128 << 10             // received bytes that are acknowledged without waiting for a tick
	// Streams block while maxUnacked bytes are unacknowledged. Control frames cannot wait, so the link is closed if
	// they grow the replay buffer to four times that.
	maxUnacked    = 16 << 20
	maxIdleBuffer = 256 << 10 // capacity that an empty replay buffer retains
)

func toTicks(d time.Duration) int { return int(d / session.Tick) }

var (
	errBye        = errors.New("the other gateway closed the tunnel")
	errSilent     = errors.New("the other gateway has stopped responding")
	errNoAcks     = errors.New("the other gateway acknowledges nothing")
	errTunnelLost = fmt.Errorf("its tunnel is lost: %w", syscall.ECONNRESET)
)

// A replayBuffer holds the reliable frames that the peer has not acknowledged. Offsets count from the start of the
// link.
type replayBuffer struct {
	buf    []byte // buf[head:] is unacknowledged
	head   int
	acked  uint64 // offset of buf[head]
	unsent int    // bytes at the end of buf that wait for flush
}

func (r *replayBuffer) len() int    { return len(r.buf) - r.head }
func (r *replayBuffer) end() uint64 { return r.acked + uint64(r.len()) }

// ack drops the bytes before offset.
func (r *replayBuffer) ack(offset uint64) error {
	if sent := r.end() - uint64(r.unsent); offset < r.acked || offset > sent {
		return fmt.Errorf("the other gateway acknowledges %d bytes, not from %d to %d", offset, r.acked, sent)
	}
	r.head += int(offset - r.acked)
	r.acked = offset
	if r.head >= r.len() {
		r.buf, r.head = r.buf[:copy(r.buf, r.buf[r.head:])], 0
	}
	return nil
}

func (k *link) init(id string, sh *shard, side linkSide) {
	k.id, k.loop, k.side, k.maxPayload, k.created = id, sh.loop, side, maxFrameSize, time.Now()
	k.flushLater, k.orphans = k.flush, sh.orphans
	k.streams, k.clients = make(map[uint32]*stream), make(map[*Name]int)
}

// isAlive reports whether the link is established and has had input recently.
func (k *link) isAlive() bool { return k.state == linkEstablished && k.silentTicks < suspectTicks }

// attach replaces the link's connection with c.
func (k *link) attach(c *tunnelConn) {
	k.state, k.partial, k.silentTicks, k.rtt = linkHandshaking, nil, 0, rttEstimator{}
	if k.conn != nil {
		k.conn.discard()
	}
	k.conn, c.handler = c, k
	c.SetTimeout(0)
}

// establish completes the handshake, and replays everything after the offset that the peer has received.
func (k *link) establish(offset uint64) error {
	k.replay.unsent = 0
	if err := k.replay.ack(offset); err != nil {
		return err
	}
	k.state, k.downTicks, k.downErr = linkEstablished, 0, nil
	k.conn.SetLimit(5 * maxUnacked)
	k.replay.unsent = k.replay.len()
	k.flush()
	k.side.stateChanged()
	k.wakeBlocked()
	return nil
}

// send sends a reliable frame. A lone frame is flushed at once. During a burst, the frames of all streams are batched
// into one system call and one TLS record.
func (k *link) send(f frame) {
	if k.state == linkClosed {
		return
	}
	r := &k.replay
	first := r.unsent == 0
	r.buf, r.unsent = f.append(r.buf), r.unsent+headerSize+len(f.payload)
	if r.unsent >= maxDataSize {
		k.flush()
	} else if first {
		k.scheduleFlush()
	}
}

// scheduleFlush flushes at once, except during a burst of frames, when it posts the flush to the loop. Posting costs
// three system calls, so it pays off only if it batches several frames.
func (k *link) scheduleFlush() {
	k.burst++
	if time.Since(k.lastFlush) > burstGap {
		k.burst = 0
	}
	if k.burst > 3 {
		k.loop.Post(k.flushLater)
	} else {
		k.flush()
	}
}

// flush writes the unsent frames. If the link is not established, establish will replay them.
func (k *link) flush() {
	r := &k.replay
	if k.state == linkEstablished && r.unsent > 0 {
		k.conn.write(r.buf[len(r.buf)-r.unsent:])
		k.rtt.sent(r.end(), k.ticks)
	}
	r.unsent, k.lastFlush = 0, time.Now()
}

// canSend reports whether the connection and the replay buffer have space for stream data.
func (k *link) canSend() bool {
	return k.state == linkEstablished && !k.conn.Congested() && k.replay.len() < maxUnacked
}

func (k *link) wakeBlocked() {
	for len(k.blocked) > 0 && k.canSend() {
		s := k.blocked[0]
		k.blocked[0], k.blocked = nil, k.blocked[1:]
		s.blocked, s.hasTurn = false, true
		s.conn.Writable()
		s.hasTurn = false
	}
}

// Data implements [session.Handler].
func (k *link) Data(p []byte) {
	wasSuspect := k.silentTicks >= suspectTicks
	k.silentTicks = 0
	if wasSuspect {
		k.side.stateChanged()
	}
	if len(k.partial) > 0 {
		k.partial = append(k.partial, p...)
		p = k.partial
	}
	total := len(p)
	for conn := k.conn; ; {
		f, n, err := parseFrame(p, k.maxPayload)
		if n > 0 {
			p, err = p[n:], k.dispatch(f)
		}
		if err != nil {
			k.close(err)
		}
		if k.conn != conn {
			return
		}
		if n == 0 {
			break
		}
	}
	if len(p) < total || len(k.partial) == 0 { // skip the copy if k.partial already holds exactly p
		k.partial = append(k.partial[:0], p...)
	}
	if k.received-k.ackSent >= ackThreshold {
		k.sendAck()
	}
}

func (k *link) dispatch(f frame) error {
	switch {
	case f.typ == typeBye:
		return errBye
	case k.state != linkEstablished:
		return k.side.handleFrame(f)
	case f.typ == typeAck && len(f.payload) >= 8:
		err := k.replay.ack(binary.BigEndian.Uint64(f.payload))
		k.rtt.acked(k.replay.acked, k.ticks)
		k.wakeBlocked()
		return err
	case f.typ < typeBind:
		return nil
	}
	k.received += uint64(headerSize + len(f.payload))
	if s := k.streams[f.stream]; s != nil && s.waiter == nil && f.typ >= typeData {
		return s.handleFrame(f)
	}
	return k.side.handleFrame(f)
}

func (k *link) sendAck() {
	payload := [...]byte{8: sendsReceipts}
	var buf [headerSize + len(payload)]byte
	binary.BigEndian.PutUint64(payload[:], k.received)
	k.conn.write(frame{typ: typeAck, payload: payload[:]}.append(buf[:0]))
	k.ackSent = k.received
}

// keepalive runs on every tick, and sends an ack on every second tick. It closes the link after downTimeout without a
// connection, or after silenceTimeout without input.
func (k *link) keepalive(downTimeout, silenceTimeout time.Duration) {
	k.ticks++
	k.silentTicks++
	if k.downTicks > 0 {
		k.downTicks++
	}
	if k.ticks%2 == 0 && k.state == linkEstablished && !k.conn.Congested() {
		k.sendAck()
	}
	if len(k.replay.buf) == 0 && cap(k.replay.buf) > maxIdleBuffer && k.ticks%128 == 0 {
		k.replay.buf = nil
	}
	switch {
	case k.downTicks > toTicks(downTimeout)+1:
		k.close(k.downErr)
	case k.silentTicks > toTicks(silenceTimeout):
		k.close(errSilent)
	case k.replay.len() > 4*maxUnacked:
		k.close(errNoAcks)
	case k.silentTicks == suspectTicks:
		k.side.stateChanged()
	}
}

// Drained, Timeout and EOF implement [session.Handler].
func (k *link) Drained() { k.wakeBlocked() }
func (k *link) Timeout() {}
func (k *link) EOF()     { k.Closed(io.EOF) }

// Closed implements [session.Handler]. The link and its streams wait for the next connection.
func (k *link) Closed(err error) {
	k.conn.discard()
	k.state, k.conn, k.partial = linkDisconnected, nil, nil
	k.downErr, k.downTicks = cmp.Or(err, io.EOF), max(k.downTicks, 1)
	k.side.stateChanged()
}

// close permanently ends the link and its streams.
func (k *link) close(err error) {
	if k.state == linkClosed {
		return
	}
	k.flush()
	c := k.conn
	k.state, k.conn = linkClosed, nil
	if c != nil {
		// Send at once, because the engine may stop in this turn.
		c.writeFrame(wsproto.OpBinary, frame{typ: typeBye}.append(nil), c.Send)
		c.shutdown()
	}
	k.side.linkClosed(err)
	k.endStreams()
	k.replay, k.blocked = replayBuffer{acked: k.replay.acked}, nil
}

// endStreams ends as many streams of a closed link as the loop's budget for one turn allows, and posts itself to end
// the rest.
func (k *link) endStreams() {
	n := k.loop.Budget()
	for id, s := range k.streams {
		if n--; n < 0 {
			k.loop.Post(k.endStreams)
			return
		}
		delete(k.streams, id)
		s.linkLost()
	}
}
