package client

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"
)

const (
	// firstAckDelay spares a response that arrives at once its acknowledgement.
	firstAckDelay = 20 * time.Millisecond
	// maxAckFailures is the number of failures in a row after which acknowledgements stop until the next return.
	maxAckFailures = 8
	// smallBody is the size up to which the gateway's copy of a complete body is not worth a request.
	smallBody = 4 << 10
)

var (
	errAckRefused = errors.New("acknowledgement refused")
	errAckStray   = errors.New("acknowledgement reached a backend") // through a gateway without resumption
)

// An acknowledger tells the gateway how much of a stream has been read. From the first acknowledgement on, the gateway
// pauses the backend rather than drop bytes that may not have arrived.
type acknowledger struct {
	step     int64         // bytes between two acknowledgements; 0 if the gateway takes none
	progress chan struct{} // signaled when the offset has grown
	returned chan struct{} // signaled after a return
}

func newAcknowledger(h http.Header) acknowledger {
	step, _ := strconv.ParseInt(h.Get(ackHeader), 10, 64) // 0 without the header
	return acknowledger{step: step, progress: make(chan struct{}, 1), returned: make(chan struct{}, 1)}
}

// acknowledge sends the acknowledgements of s until the stream ends.
func (s *stream) acknowledge() {
	sleep(s.ctx, firstAckDelay)
	for acked, failures := int64(0), 0; s.ctx.Err() == nil; {
		offset := s.offset.Load()
		err := s.notify(s.ctx, "ack "+strconv.FormatInt(offset, 10), failures > 0)
		if err == nil {
			acked, failures = offset, 0
			for s.offset.Load()-acked < s.acks.step && s.ctx.Err() == nil {
				s.await(s.acks.progress)
			}
			continue
		}
		if errors.Is(err, context.DeadlineExceeded) && offset == s.offset.Load() && offset-acked >= s.acks.step {
			s.interrupt() // the network is gone, or Base has no connection to spare; a return acknowledges too
		}
		if failures++; failures == maxAckFailures || errors.Is(err, errAckStray) {
			failures = 0
			s.await(s.acks.returned)
		}
		sleep(s.ctx, returnDelay(failures))
	}
}

func (s *stream) await(signal <-chan struct{}) {
	select {
	case <-signal:
	case <-s.ctx.Done():
	}
}

func trySignal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// notify sends a request that has no response body. isRetry keeps later requests off its connection, which may be silent.
func (s *stream) notify(ctx context.Context, what string, isRetry bool) error {
	ctx, cancel := context.WithTimeout(ctx, returnTimeout)
	defer cancel()
	req := s.requestFor(ctx, what)
	req.Close = req.Close || isRetry
	res, err := s.base.RoundTrip(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	switch res.StatusCode {
	case http.StatusNoContent:
		return nil
	case http.StatusOK:
		return errAckStray
	}
	return errAckRefused
}

// release tells the gateway that the stream is over. It would otherwise keep a complete body, or let the backend go on,
// for the grace period. That is also all that a failure costs.
func (s *stream) release() {
	switch {
	case !s.isComplete.Load():
		_ = s.notify(context.Background(), "cancel", false)
	case s.acks.step > 0 && s.offset.Load() > smallBody:
		_ = s.notify(context.Background(), "ack end", false)
	}
}
