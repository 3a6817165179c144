package client

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"
)

const (
	// firstAckDelay delays the first acknowledgement, so that a response that completes at once needs none.
	firstAckDelay = 20 * time.Millisecond
	// maxAckFailures is the number of failures in a row after which acknowledgements stop until the stream is next
	// resumed.
	maxAckFailures = 30
	// minAckWait is how long the gateway waits for an acknowledgement, unless the grace period is longer.
	minAckWait = 30 * time.Second
	// smallBody is the size up to which a complete body is not acknowledged: freeing the gateway's copy is not worth a
	// request.
	smallBody = 4 << 10
)

// An acknowledger tells the gateway how many bytes of a resumable response body the client has read. After the first
// acknowledgement, the gateway pauses the backend rather than drop unacknowledged bytes from its buffer.
type acknowledger struct {
	step     int64         // bytes between two acknowledgements; 0 if the gateway accepts none
	progress chan struct{} // signaled when the offset has grown
	resumed  chan struct{} // signaled when the stream has been resumed

	acked      atomic.Int64 // the offset last acknowledged to the gateway
	hasArrived atomic.Bool  // the gateway has accepted at least one acknowledgement
}

func newAcknowledger(h http.Header) acknowledger {
	step, _ := strconv.ParseInt(h.Get(ackHeader), 10, 64) // 0 without the header
	return acknowledger{step: step, progress: make(chan struct{}, 1), resumed: make(chan struct{}, 1)}
}

// acknowledge sends the acknowledgements of s until the stream ends.
func (s *stream) acknowledge() {
	sleep(s.ctx, firstAckDelay)
	for failures := 0; s.ctx.Err() == nil; {
		offset := s.offset.Load()
		status, retryAfter, err := s.notify(s.ctx, "ack "+strconv.FormatInt(offset, 10), failures > 0)
		if status == http.StatusNoContent {
			s.acks.acked.Store(offset)
			s.acks.hasArrived.Store(true)
			for failures = 0; s.offset.Load()-offset < s.acks.step && s.ctx.Err() == nil; {
				s.await(s.acks.progress, nil)
			}
			continue
		}
		if errors.Is(err, errStalled) && s.owesAck() && s.acks.hasArrived.Load() {
			s.suspect(s.offset.Load())
		}
		// These statuses mean that the acknowledgement reached a backend, or a cluster member that cannot relay it.
		// Stop acknowledging until the stream is next resumed.
		isStray := status == http.StatusOK || status == http.StatusGone && !s.acks.hasArrived.Load()
		if failures++; failures == maxAckFailures || isStray {
			failures = 0
			s.await(s.acks.resumed, nil)
		}
		sleep(s.ctx, resumeDelay(failures, retryAfter, minAckWait))
	}
}

func (s *stream) owesAck() bool { return s.offset.Load()-s.acks.acked.Load() >= s.acks.step }

// await waits for a signal, the timeout or the end of the stream. Either channel may be nil.
func (s *stream) await(signal <-chan struct{}, timeout <-chan time.Time) {
	select {
	case <-signal:
	case <-timeout:
	case <-s.ctx.Done():
	}
}

// notify sends a control request, such as an acknowledgement, whose response has no body. If isRetry is set, the HTTP
// connection is closed afterwards, because it may be dead and must not be reused.
func (s *stream) notify(ctx context.Context, what string, isRetry bool) (status int, retryAfter time.Duration, err error) {
	req := s.requestFor(ctx, what, 0)
	req.Close = req.Close || isRetry
	res, err := s.send(req, resumeTimeout)
	if err != nil {
		return 0, 0, err
	}
	defer res.Body.Close()
	return res.StatusCode, retryAfterOf(res.StatusCode, res.Header, time.Now()), nil
}

// release tells the gateway that the stream is over. Otherwise the gateway would hold a complete body, or keep the
// backend request running, for the grace period. A failure costs no more than that, so errors are not reported.
func (s *stream) release() {
	switch {
	case !s.isComplete.Load():
		// Try twice, because the end of the stream also cancels an acknowledgement in flight. If its response has just
		// arrived, net/http may close a connection that it has already given to this request, and does not retry.
		if _, _, err := s.notify(context.Background(), "cancel", false); err != nil {
			_, _, _ = s.notify(context.Background(), "cancel", true)
		}
	case s.acks.step > 0 && s.offset.Load() > smallBody:
		_, _, _ = s.notify(context.Background(), "ack end", false)
	}
}
