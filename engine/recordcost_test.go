//go:build linux

package engine

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/cost"
)

// smallRecord is the content of the records that floods of minimal ones are compared with: a short WebSocket message.
const smallRecord = 26

// A recordWriter is a client that knows the keys.
type recordWriter struct {
	peer records
	key  key
	wire []byte
}

func newRecordWriter(suite int) *recordWriter {
	server := recordsOf(suite)
	return &recordWriter{peer: server.mirror()}
}

func (w *recordWriter) record(kind byte, content []byte, zeros int) {
	if w.peer.isTLS12() {
		w.wire = w.peer.sealOne(&w.key, w.wire, kind, content)
	} else {
		w.wire = append(w.wire, w.peer.padded(&w.key, kind, content, zeros)...)
	}
}

// update sends a KeyUpdate in records of size bytes.
func (w *recordWriter) update(size int) {
	for part := range slices.Chunk([]byte{messageKeyUpdate, 0, 0, 1, 1}, size) {
		w.record(recordHandshake, part, 0)
	}
	if !w.peer.isTLS12() {
		w.key.update(&w.peer, &w.peer.tx)
	}
}

// repeat calls unit until the wire has size more bytes, and returns it.
func (w *recordWriter) repeat(size int, unit func(*recordWriter)) []byte {
	for end := len(w.wire) + size; len(w.wire) < end; {
		unit(w)
	}
	return w.wire
}

func dataRecords(size, zeros int) func(*recordWriter) {
	content := make([]byte, size)
	return func(w *recordWriter) { w.record(recordData, content, zeros) }
}

// updatesAndData returns a unit of count KeyUpdates, and a record with size bytes of data.
func updatesAndData(count, size int) func(*recordWriter) {
	data := dataRecords(size, 0)
	return func(w *recordWriter) {
		for range count {
			w.update(5)
		}
		data(w)
	}
}

// A recordSink is a TLS conn of a loop. It gets its input from the test, and not from its socket.
type recordSink struct {
	*TLS
	far             *Conn
	reads, received int
}

// openRecordSink opens a conn whose record layer is ours. Loop only.
func openRecordSink(l *Loop, suite int) (s *recordSink, err error) {
	s = new(recordSink)
	s.far, err = l.Pair(func(c *Conn) Handler {
		s.TLS = &TLS{c: c, records: recordsOf(suite)}
		s.up = &tlsFuncs{c: s.TLS, data: func(_ *TLS, p []byte) { s.received += len(p) }, closed: func(error) {}}
		return s.TLS
	})
	return s, err
}

// feed delivers pieces in the loop's buffer, until the conn is closed. Loop only.
func (s *recordSink) feed(pieces iter.Seq[[]byte]) {
	buf := s.Loop().buf
	for piece := range pieces {
		for read := range slices.Chunk(piece, len(buf)) {
			if s.isClosed() {
				return
			}
			s.reads++
			s.Data(buf[:copy(buf, read)])
		}
	}
}

func (s *recordSink) isClosed() bool { return s.c.flags&(flagClosing|flagDead) != 0 }

// withRecordSink runs fn on the loop with a new conn.
func withRecordSink(t testing.TB, l *Loop, suite int, fn func(*recordSink)) {
	onLoop(t, l, func() {
		s, err := openRecordSink(l, suite)
		if err != nil {
			t.Error(err)
			return
		}
		fn(s)
		s.Abort()
		s.far.Abort()
	})
}

// FuzzCostTLSRecords sends records of all kinds and sizes after the loop has taken a connection over. The steps of the
// ciphers are not counted, but the memory for new keys is.
func FuzzCostTLSRecords(f *testing.F) {
	limit := cost.Limit{Fixed: cost.Usage{Steps: 1000, Bytes: 64 << 10}, PerByte: cost.Usage{Steps: 3, Bytes: 1}}
	const stepsPerRead, bytesPerUpdate = 20, 5 << 10
	l := start(f, Options{Loops: 1}).loop[0]
	cost.Seed(f, 200)
	f.Fuzz(func(t *testing.T, data []byte) {
		r := cost.NewRecipe(data)
		suite := 1 + r.Intn(firstTLS12+2)
		w, updates, credit := newRecordWriter(suite), 0, 0
		for i := r.Intn(3); i >= 0; i-- {
			kind, count, size, zeros := r.Intn(4), r.Count(maxUpdates+1), r.Count(maxPlain)-1, r.Count(maxPlain)-1
			data, fragment := dataRecords(size, min(zeros, maxPlain-size)), 5/r.Count(5)
			w.repeat(r.Count(128<<10), func(w *recordWriter) {
				for range count * min(kind/2, 1) {
					if kind == 2 {
						w.record(recordAlert, []byte{alertWarning, byte(alertUserCanceled)}, 0)
					} else {
						w.update(fragment)
						updates++
					}
				}
				data(w)
				credit += min(size/updateCredit, 1)
			})
		}
		var used cost.Usage
		pieces := r.Split(w.wire)
		withRecordSink(t, l, suite, func(s *recordSink) {
			used = cost.Measure(func() { s.feed(pieces) })
			used.Steps -= stepsPerRead * int64(s.reads)
			if s.Pending() > 64 {
				t.Errorf("%d bytes are queued in reply, want an alert at most", s.Pending())
			}
		})
		used.Bytes -= bytesPerUpdate * int64(min(updates, maxUpdateBurst+credit))
		limit.Verify(t, len(w.wire), used)
	})
}

// costHello returns a ClientHello that offers count application protocols.
func costHello(version uint16, count int) []byte {
	wire := &tape{done: true}
	config := &tls.Config{ServerName: "localhost", MaxVersion: version, NextProtos: slices.Repeat([]string{"a"}, count),
		CurvePreferences: []tls.CurveID{tls.X25519, tls.CurveP256}}
	_ = tls.Client(wire, config).Handshake() // fails at its first read
	var hello []byte
	for p := wire.written(); len(p) > 0 && p[0] == recordHandshake; {
		n := recordHead + int(binary.BigEndian.Uint16(p[3:]))
		hello, p = append(hello, p[recordHead:n]...), p[n:]
	}
	return hello
}

// plainRecords returns content in records of size bytes, with between behind each.
func plainRecords(kind byte, content []byte, size int, between string) (wire []byte) {
	for part := range slices.Chunk(content, size) {
		wire = append(binary.BigEndian.AppendUint16(append(wire, kind, 3, 3), uint16(len(part))), part...)
		wire = append(wire, between...)
	}
	return wire
}

// A helloRig gives bytes to server handshakes that never complete.
type helloRig struct {
	loop       *Loop
	handshaker *Handshaker
	ended      chan Shaken
}

func newHelloRig(t testing.TB) *helloRig {
	cert, _ := selfSignedOnce()
	g := &helloRig{loop: start(t, Options{Loops: 1}).loop[0], ended: make(chan Shaken, 1)}
	g.handshaker = NewHandshaker(&tls.Config{Certificates: []tls.Certificate{cert}}, HandshakeOptions{Timeout: patience, Ended: func(s Shaken) { g.ended <- s }})
	return g
}

// send delivers pieces and a FIN, and returns the number of reads once the handshake has failed.
func (g *helloRig) send(t testing.TB, pieces iter.Seq[[]byte]) (reads int) {
	s := new(recordSink)
	var err error
	onLoop(t, g.loop, func() {
		s.far, err = g.loop.Pair(func(c *Conn) Handler {
			s.TLS = g.handshaker.Open(tlsEcho)(c).(*TLS)
			return s.TLS
		})
		if err == nil {
			s.feed(pieces)
			s.EOF()
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	receive(t, "the end of the handshake", g.ended)
	onLoop(t, g.loop, s.far.Abort)
	return s.reads
}

// FuzzCostTLSHandshake sends a long ClientHello in records of any size, among records that say nothing.
func FuzzCostTLSHandshake(f *testing.F) {
	limit := cost.Limit{Fixed: cost.Usage{Steps: 20_000, Bytes: 256 << 10}, PerByte: cost.Usage{Steps: 6, Bytes: 64}}
	const stepsPerRead = 20
	g := newHelloRig(f)
	cost.Seed(f, 100)
	f.Fuzz(func(t *testing.T, data []byte) {
		r := cost.NewRecipe(data)
		idle := []string{"\x15\x03\x03\x00\x02\x01\x5a", "\x14\x03\x03\x00\x01\x01", "\x16\x03\x03\x00\x00", "\x17\x03\x03\x00\x00", "\x16\x03\x03\x00\x01\x0b"}
		hello := costHello([]uint16{tls.VersionTLS13, tls.VersionTLS12}[r.Intn(2)], r.Count(30_000))
		wire := plainRecords(recordHandshake, hello, r.Count(maxPlain), r.Pick("", "", idle[0]))
		wire = append(wire, r.Text(64<<10, idle...)...)
		reads, pieces := 0, r.Split(wire)
		used := cost.Measure(func() { reads = g.send(t, pieces) })
		used.Steps -= stepsPerRead * int64(reads)
		limit.Verify(t, len(wire), used)
	})
}

// One byte of data between them used to allow any number of KeyUpdates.
func TestKeyUpdatesAreLimited(t *testing.T) {
	for _, tt := range []struct {
		name             string
		inARow, size     int
		rounds           int
		sweeps, isClosed bool
	}{
		{name: "up to the limit", inARow: 10, size: 1, rounds: maxUpdateBurst / 10},
		{name: "past the limit", inARow: 10, size: 1, rounds: maxUpdateBurst/10 + 1, isClosed: true},
		{name: "without data", inARow: maxUpdates + 1, size: 1, rounds: 1, isClosed: true},
		{name: "over time", inARow: 10, size: 1, rounds: maxUpdateBurst / 5, sweeps: true},
		{name: "for each large record", inARow: 1, size: updateCredit, rounds: 2 * maxUpdateBurst},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var log bytes.Buffer
			l := start(t, Options{Loops: 1, Logger: slog.New(slog.NewTextHandler(&log, nil))}).loop[0]
			w, unit := newRecordWriter(1), updatesAndData(tt.inARow, tt.size)
			withRecordSink(t, l, 1, func(s *recordSink) {
				for range tt.rounds {
					w.wire = w.wire[:0]
					unit(w)
					if s.feed(slices.Chunk(w.wire, maxRecord)); tt.sweeps {
						l.sweepKeys()
					}
				}
				isLogged := strings.Contains(log.String(), "connection closed at a limit")
				if s.isClosed() != tt.isClosed || isLogged != tt.isClosed || !tt.isClosed && s.received != tt.rounds*tt.size {
					t.Errorf("closed %v, logged %v, want %v; %d bytes arrived", s.isClosed(), isLogged, tt.isClosed, s.received)
				}
			})
		})
	}
}

// With the record layer of crypto/tls, the rest of a read was copied whenever the handler paused.
func TestUnreadCiphertextIsCopiedOnce(t *testing.T) {
	m, read := new(memConn), pattern(1000)
	m.add(read)
	m.own()
	clear(read)
	if n := testing.AllocsPerRun(10, m.own); n != 0 || !bytes.Equal(m.in, pattern(1000)) {
		t.Errorf("%v allocations for each pause; the bytes are intact: %v", n, bytes.Equal(m.in, pattern(1000)))
	}
}

func BenchmarkCostTLSRecords(b *testing.B) {
	const size = 64 << 10
	l := start(b, Options{Loops: 1}).loop[0]
	for _, tt := range []struct {
		name              string
		ordinary, hostile func(*recordWriter)
	}{
		{"empty records", dataRecords(smallRecord, 0), dataRecords(0, 0)},
		{"alerts", dataRecords(smallRecord, 0), func(w *recordWriter) { w.record(recordAlert, []byte{alertWarning, byte(alertUserCanceled)}, 0) }},
		{"padding", dataRecords(maxPlain, 0), dataRecords(0, maxPlain)},
		{"key updates that data pays for", dataRecords(smallRecord, 0), updatesAndData(1, updateCredit)},
		{"key updates until the refusal", dataRecords(smallRecord, 0), updatesAndData(maxUpdates, 1)},
	} {
		b.Run(tt.name, func(b *testing.B) {
			replay := func(unit func(*recordWriter)) func() {
				wire := newRecordWriter(1).repeat(size, unit)
				return func() { withRecordSink(b, l, 1, func(s *recordSink) { s.feed(slices.Chunk(wire, size)) }) }
			}
			cost.Benchmark(b, size, replay(tt.ordinary), replay(tt.hostile))
		})
	}
}

// BenchmarkCostTLSHandshake compares the longest ClientHello in records of one byte with as many bytes of ordinary ones.
func BenchmarkCostTLSHandshake(b *testing.B) {
	g := newHelloRig(b)
	ordinary := plainRecords(recordHandshake, costHello(tls.VersionTLS13, 2), maxPlain, "")
	hostile := plainRecords(recordHandshake, costHello(tls.VersionTLS13, 30_000), 1, "")
	const browserHello = 2000 // bytes, with a post-quantum key share
	cost.Benchmark(b, len(hostile), func() {
		for range len(hostile) / browserHello {
			g.send(b, slices.Chunk(ordinary, maxRecord))
		}
	}, func() { g.send(b, slices.Chunk(hostile, maxRecord)) })
}
