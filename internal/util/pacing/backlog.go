package pacing

import "time"

// A server is falling behind once its backlog has grown by a quarter of the new handshakes in minRounds
// rounds, and has not shrunk in between.
const minRounds, roundTime = 6, 5 * time.Second

// A backlog estimates how many handshakes a server has not answered, including those whose clients have left. At a server
// without a queue it levels off after one login's time, however slow that is. The zero value is ready.
type backlog struct {
	size   int
	rounds int // the number of rounds in which size has grown

	roundBegan time.Time
	sizeThen   int
	added      int // the handshakes begun in this round
}

// add counts a new handshake. lateAt is the time of the latest response whose client had left: until such
// responses come, a slow or frozen server has a growing backlog too.
func (b *backlog) add(now, lateAt time.Time) {
	if elapsed := now.Sub(b.roundBegan); elapsed >= roundTime {
		switch grown := b.size - b.sizeThen; {
		case grown <= 0 || elapsed > 2*roundTime:
			b.rounds = 0
		case 4*grown >= b.added && lateAt.After(b.roundBegan):
			b.rounds++
		}
		b.roundBegan, b.sizeThen, b.added = now, b.size, 0
	}
	b.size++
	b.added++
}

// keepsGrowing reports whether the server has long left a quarter of its new handshakes unanswered.
func (b *backlog) keepsGrowing() bool { return b.rounds >= minRounds && b.size >= b.sizeThen }
