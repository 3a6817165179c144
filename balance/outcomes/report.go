package outcomes

import (
	"encoding/binary"
	"math"
	"time"
)

// A report is a sequence of records. A record is a length byte followed by varints: its kind, its key, and its fields.
// A reader skips unknown kinds and extra fields. Times are sent as ages in tenths of a second plus one, or 0 for none,
// so clocks need not agree. Some positions are unused: they are written as 0, and skipped.

const (
	kindEstimate = 1
	kindMisses   = 2
	kindBlocked  = 3

	ageUnit = 100 * time.Millisecond
	// weightScale is the fixed-point scale with which Estimate.Successes and Estimate.Failures are encoded.
	weightScale = 8
)

// A Report holds the success and failure statistics that a member sends to the others. Services and members are
// identified by short hashes.
type Report struct {
	Estimates []Keyed[Estimate] // keyed by the name of the sender's service
	Misses    []Keyed[Batch]    // redirected clients that never arrived, keyed by their target member
	Blocked   []uint16          // the members whose client ports the sender cannot reach
}

// A Keyed is one record of a [Report]: a value, and the hash of the service or member that it describes.
type Keyed[T any] struct {
	Key   uint32
	Value T
}

// AppendReport appends to dst the records of r that fit in limit bytes. It also returns the number of estimates that it
// wrote.
func AppendReport(dst []byte, r Report, limit int, now time.Time) (_ []byte, estimates int) {
	end := len(dst) + limit
	for _, m := range r.Misses {
		dst, _ = appendRecord(dst, end-limit/2, kindMisses, uint64(m.Key), ageOf(m.Value.At, now), uint64(m.Value.Failures))
	}
	for _, key := range r.Blocked {
		dst, _ = appendRecord(dst, end-limit/2, kindBlocked, uint64(key))
	}
	for _, k := range r.Estimates {
		e, fits := &k.Value, false
		record := []uint64{
			kindEstimate, uint64(k.Key),
			uint64(math.Ceil(weightScale * e.Successes)), uint64(weightScale * e.Failures), uint64(e.Attempts), ageOf(e.LastSuccess, now),
			0, uint64(e.Streak), 0, 0, ageOf(e.LastFailure, now), 0, 0, 0, uint64(e.Entered),
			uint64(e.Limit),
		}
		if e.Limit == NoLimit { // save a byte by omitting the last field, which the reader then takes as 0
			record = record[:len(record)-1]
		}
		dst, fits = appendRecord(dst, end, record...)
		if !fits {
			break
		}
		estimates++
	}
	return dst, estimates
}

func appendRecord(dst []byte, end int, fields ...uint64) (_ []byte, fits bool) {
	start := len(dst)
	dst = append(dst, 0)
	for _, n := range fields {
		dst = binary.AppendUvarint(dst, n)
	}
	if len(dst) > end {
		return dst[:start], false
	}
	dst[start] = byte(len(dst) - start - 1)
	return dst, true
}

// ParseReport decodes a report. It stops at the first malformed record.
func ParseReport(b []byte, now time.Time) (r Report) {
	for len(b) > 0 && int(b[0]) < len(b) {
		end := 1 + int(b[0])
		f := fields{rest: b[1:end], now: now}
		b = b[end:]
		switch kind, key := f.next(), uint32(f.next()); kind {
		case kindEstimate:
			e := Estimate{Successes: f.weight(), Failures: f.weight(), Attempts: uint16(f.next()), LastSuccess: f.time()}
			e.Streak = f.skip(1).count()
			e.LastFailure = f.skip(2).time()
			e.Entered = uint16(f.skip(3).next())
			e.Limit = Limit(f.next())
			r.Estimates = append(r.Estimates, Keyed[Estimate]{key, e})
		case kindBlocked:
			r.Blocked = append(r.Blocked, uint16(key))
		case kindMisses:
			r.Misses = append(r.Misses, Keyed[Batch]{key, Batch{At: f.time(), Failures: f.count()}})
		}
	}
	return r
}

func ageOf(t, now time.Time) uint64 {
	if t.IsZero() {
		return 0
	}
	return uint64(max(now.Sub(t), 0)/ageUnit) + 1
}

// fields reads the varints of a record. Missing fields read as 0.
type fields struct {
	rest []byte
	now  time.Time
}

func (f *fields) next() uint64 {
	n, size := binary.Uvarint(f.rest)
	if size <= 0 {
		f.rest = nil
		return 0
	}
	f.rest = f.rest[size:]
	return n
}

func (f *fields) skip(n int) *fields {
	for range n {
		f.next()
	}
	return f
}

func (f *fields) count() int { return int(min(f.next(), 1<<30)) }

func (f *fields) weight() float64 { return float64(f.count()) / weightScale }

func (f *fields) time() time.Time {
	if age := f.count(); age > 0 {
		return f.now.Add(-time.Duration(age-1) * ageUnit)
	}
	return time.Time{}
}
