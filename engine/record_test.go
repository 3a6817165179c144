//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	_ "unsafe" // for go:linkname
)

// The order in which crypto/tls picks TLS 1.3 suites: it has no option for it.
//
//go:linkname suitesOfTLS crypto/tls.defaultCipherSuitesTLS13
var suitesOfTLS []uint16

//go:linkname suitesOfTLSWithoutAES crypto/tls.defaultCipherSuitesTLS13NoAES
var suitesOfTLSWithoutAES []uint16

// useSuite makes crypto/tls agree on a suite.
func useSuite(t testing.TB, id uint16) {
	a, b := suitesOfTLS, suitesOfTLSWithoutAES
	suitesOfTLS, suitesOfTLSWithoutAES = []uint16{id}, []uint16{id}
	t.Cleanup(func() { suitesOfTLS, suitesOfTLSWithoutAES = a, b })
}

// eachSuite runs a subtest per TLS 1.3 suite.
func eachSuite(t *testing.T, fn func(t *testing.T)) {
	for _, s := range suites[1:firstTLS12] {
		t.Run(tls.CipherSuiteName(s.id), func(t *testing.T) {
			useSuite(t, s.id)
			fn(t)
		})
	}
}

// tape is a net.Conn for the handshake, read one record at a time; then it keeps what is
// written, and gives what the test puts into in.
type tape struct {
	net.Conn
	left []byte
	sent [][]byte
	done bool
	in   bytes.Buffer
	out  bytes.Buffer
}

func (c *tape) Write(p []byte) (int, error) {
	if c.done {
		return c.out.Write(p)
	}
	c.sent = append(c.sent, bytes.Clone(p))
	return c.Conn.Write(p)
}

func (c *tape) Read(p []byte) (int, error) {
	switch {
	case c.done && c.in.Len() == 0:
		return 0, wouldBlock{}
	case c.done:
		return c.in.Read(p)
	case len(c.left) == 0:
		c.left = make([]byte, recordHead)
		if _, err := io.ReadFull(c.Conn, c.left); err != nil {
			return 0, err
		}
		c.left = append(c.left, make([]byte, binary.BigEndian.Uint16(c.left[3:]))...)
		if _, err := io.ReadFull(c.Conn, c.left[recordHead:]); err != nil {
			return 0, err
		}
	}
	n := copy(p, c.left)
	c.left = c.left[n:]
	return n, nil
}

// written returns what the client has sent since the last call.
func (c *tape) written() []byte {
	p := bytes.Clone(c.out.Bytes())
	c.out.Reset()
	return p
}

// shake makes a client of crypto/tls and our records at the other end.
func shake(t testing.TB) (server records, client *tls.Conn, wire *tape) {
	server, client, wire, _, _ = shakeTwins(t)
	return server, client, wire
}

// shakeTwins is shake that also gives the server of crypto/tls, which has the same keys, and
// reads what the test puts into far.in.
func shakeTwins(t testing.TB) (server records, client *tls.Conn, wire *tape, twin *tls.Conn, far *tape) {
	t.Helper()
	cert, pool := selfSignedOnce()
	a, b := net.Pipe()
	var secrets trafficSecrets
	wire, far = &tape{Conn: a}, &tape{Conn: b}
	client = tls.Client(wire, &tls.Config{RootCAs: pool, ServerName: "localhost"})
	twin = tls.Server(far, &tls.Config{Certificates: []tls.Certificate{cert}, KeyLogWriter: &secrets, MinVersion: tls.VersionTLS13})
	done := make(chan error, 1)
	go func() { done <- client.Handshake(); io.Copy(io.Discard, a) }()
	if err := errors.Join(twin.Handshake(), receive(t, "handshake", done)); err != nil {
		t.Fatal(err)
	}
	b.Close()
	server = newRecords(client.ConnectionState().CipherSuite, &secrets, false, far.sent)
	if server.suite == 0 {
		t.Fatal("no secrets")
	}
	wire.done, far.done = true, true
	return server, client, wire, twin, far
}

// mirror returns the client's records for tests that send what crypto/tls never would.
func (r *records) mirror() records {
	peer := records{rx: r.tx, tx: r.rx, suite: r.suite, flags: recordClient}
	peer.setSecrets(r.secretOf(&r.tx), r.secretOf(&r.rx))
	return peer
}

// openAll opens p after it has come in pieces that end at cuts.
func openAll(r *records, p []byte, cuts ...int) (got []byte, err error) {
	var k key
	var held []byte
	from := 0
	for _, to := range append(cuts, len(p)) {
		var plain []byte
		plain, held, err = r.open(&k, append(bytes.Clone(held), p[from:to]...))
		got = append(got, plain...)
		if err != nil {
			return got, err
		}
		from = to
	}
	if len(held) > 0 {
		return got, io.ErrUnexpectedEOF
	}
	return got, nil
}

var recordSizes = []int{0, 1, 2, 125, 131, 1<<14 - 1, 1 << 14, 1<<14 + 1, 1 << 15, 100_000}

// Every size in both directions, and KeyUpdates that crypto/tls answers.
func TestRecordsAgainstCryptoTLS(t *testing.T) {
	eachSuite(t, func(t *testing.T) {
		r, client, wire := shake(t)
		var k key
		for round := range 4 {
			sizes := recordSizes
			if round == 0 {
				for n := range 600 {
					sizes = append(sizes, n)
				}
			}
			for _, n := range sizes {
				msg := pattern(n)
				if _, err := client.Write(msg); err != nil {
					t.Fatal(err)
				}
				if got, err := openAll(&r, wire.written()); err != nil || !bytes.Equal(got, msg) {
					t.Fatalf("round %d: opened %d bytes of %d: %v", round, len(got), n, err)
				}
				wire.in.Write(r.seal(&k, nil, msg))
				wantRead(t, client, msg)
			}
			switch round {
			case 0: // of our own accord
				r.flags |= updateOwed
			case 1: // asking for the peer's
				wire.in.Write(r.sealOne(&k, nil, recordHandshake, []byte{messageKeyUpdate, 0, 0, 1, 1}))
				k.update(&r, &r.tx)
				before := r.rx.secret
				wire.in.Write(r.seal(&k, nil, []byte("x")))
				wantRead(t, client, []byte("x"))
				if _, err := openAll(&r, wire.written()); err != nil || r.rx.secret == before {
					t.Fatalf("no KeyUpdate in answer: %v", err)
				}
			}
		}
		client.Close()
		if _, err := openAll(&r, wire.written()); err != io.EOF {
			t.Errorf("close_notify: %v", err)
		}
		wire.in.Write(r.sealAlert(&k, nil, alertCloseNotify))
		if _, err := client.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("our close_notify: %v", err)
		}
	})
}

// padded seals content with zeros behind its type.
func (r *records) padded(k *key, kind byte, p []byte, zeros int) []byte {
	k.ready(r, &r.tx)
	inner := append(append(bytes.Clone(p), kind), make([]byte, zeros)...)
	head := binary.BigEndian.AppendUint16([]byte{recordData, 3, 3}, uint16(len(inner)+sealTag))
	sealed := k.aead.Seal(head, k.number(r.tx.seq), inner, head)
	r.tx.seq++
	return sealed
}

// A stream with everything that is allowed gives the same at every cut.
func TestRecordsEverySplit(t *testing.T) {
	eachSuite(t, func(t *testing.T) {
		r, _, _ := shake(t)
		peer := r.mirror()
		var k key
		wire := peer.seal(&k, nil, []byte("first;"))
		wire = append(wire, peer.padded(&k, recordData, nil, 0)...)
		wire = append(wire, peer.padded(&k, recordData, []byte("padded;"), 50)...)
		wire = append(wire, peer.padded(&k, recordHandshake, []byte{messageKeyUpdate, 0}, 0)...)
		wire = append(wire, peer.padded(&k, recordHandshake, []byte{0, 1}, 3)...)
		wire = append(wire, peer.padded(&k, recordHandshake, []byte{1}, 0)...)
		k.update(&peer, &peer.tx)
		wire = append(wire, peer.sealAlert(&k, nil, alertUserCanceled)...)
		wire = peer.seal(&k, wire, []byte("under the next key;"))
		wire = peer.sealAlert(&k, wire, alertCloseNotify)
		wire = peer.seal(&k, wire, []byte("too late"))
		const want = "first;padded;under the next key;"
		for cut := range wire {
			r := r
			if got, err := openAll(&r, wire, cut); string(got) != want || err != io.EOF {
				t.Fatalf("cut at %d of %d: %q, %v", cut, len(wire), got, err)
			}
			if r.flags&updateOwed == 0 {
				t.Fatalf("cut at %d: no KeyUpdate owed", cut)
			}
		}
		all := make([]int, len(wire))
		for i := range all {
			all[i] = i
		}
		if got, err := openAll(&r, wire, all...); string(got) != want || err != io.EOF {
			t.Fatalf("byte by byte: %q, %v", got, err)
		}
	})
}

// What is wrong ends the connection with the alert of RFC 8446, behind what was right.
func TestRecordFaults(t *testing.T) {
	inner := func(kind byte, p ...byte) func(r *records, k *key) []byte {
		return func(r *records, k *key) []byte { return r.padded(k, kind, p, 0) }
	}
	two := func(a, b func(r *records, k *key) []byte) func(r *records, k *key) []byte {
		return func(r *records, k *key) []byte { return append(a(r, k), b(r, k)...) }
	}
	data := inner(recordData, 'x')
	for _, tc := range []struct {
		name string
		wire func(r *records, k *key) []byte
		want error
	}{
		{"replayed", func(r *records, k *key) []byte { p := data(r, k); return slices.Concat(p, p) }, alertBadRecordMAC},
		{"reordered", func(r *records, k *key) []byte { p := data(r, k); return slices.Concat(data(r, k), p) }, alertBadRecordMAC},
		{"left out", func(r *records, k *key) []byte { data(r, k); return data(r, k) }, alertBadRecordMAC},
		{"empty on the wire", func(*records, *key) []byte { return []byte{recordData, 3, 3, 0, 0} }, alertBadRecordMAC},
		{"shorter than a tag", func(*records, *key) []byte { return []byte{recordData, 3, 3, 0, 1, 0} }, alertBadRecordMAC},
		{"length above the limit", func(*records, *key) []byte { return []byte{recordData, 3, 3, 0x41, 1} }, alertRecordOverflow},
		{"content above the limit", func(r *records, k *key) []byte { return r.padded(k, recordData, make([]byte, maxPlain+1), 0) }, alertRecordOverflow},
		{"padding above the limit", func(r *records, k *key) []byte { return r.padded(k, recordData, nil, maxPlain+1) }, alertRecordOverflow},
		{"nothing but padding", func(r *records, k *key) []byte { return r.padded(k, 0, nil, 9) }, alertUnexpectedMessage},
		{"change_cipher_spec", func(*records, *key) []byte { return []byte{20, 3, 3, 0, 1, 1} }, alertUnexpectedMessage},
		{"alert in the clear", func(*records, *key) []byte { return []byte{21, 3, 3, 0, 2, 1, 0} }, alertUnexpectedMessage},
		{"handshake in the clear", func(*records, *key) []byte { return []byte{22, 3, 1} }, alertUnexpectedMessage},
		{"sealed change_cipher_spec", inner(20, 1), alertUnexpectedMessage},
		{"unknown type", inner(99, 1), alertUnexpectedMessage},
		{"alert of one byte", inner(recordAlert, 1), alertDecodeError},
		{"alert of the peer", inner(recordAlert, 2, 40), &net.OpError{Op: "remote error", Err: tls.AlertError(40)}},
		{"warning of the peer", inner(recordAlert, 1, 40), &net.OpError{Op: "remote error", Err: tls.AlertError(40)}},
		{"empty handshake record", inner(recordHandshake), alertUnexpectedMessage},
		{"ClientHello", inner(recordHandshake, 1, 0, 0, 9, 3, 3), alertUnexpectedMessage},
		{"ticket for a server", inner(recordHandshake, messageTicket, 0, 0, 9, 3, 3), alertUnexpectedMessage},
		{"KeyUpdate of two bytes", inner(recordHandshake, messageKeyUpdate, 0, 0, 2, 0, 0), alertDecodeError},
		{"KeyUpdate without content", inner(recordHandshake, messageKeyUpdate, 0, 0, 0), alertDecodeError},
		{"KeyUpdate of 2", inner(recordHandshake, messageKeyUpdate, 0, 0, 1, 2), alertIllegalParameter},
		{"message behind a KeyUpdate", inner(recordHandshake, messageKeyUpdate, 0, 0, 1, 0, 24), alertUnexpectedMessage},
		{"data between parts of a message", two(inner(recordHandshake, messageKeyUpdate, 0), data), alertUnexpectedMessage},
		{"alert between parts of a message", two(inner(recordHandshake, messageKeyUpdate, 0), inner(recordAlert, 1, 0)), alertUnexpectedMessage},
		{"too many KeyUpdates", func(r *records, k *key) (wire []byte) {
			for range maxUpdates + 1 {
				wire = append(wire, r.padded(k, recordHandshake, []byte{messageKeyUpdate, 0, 0, 1, 1}, 0)...)
				k.update(r, &r.tx)
			}
			return wire
		}, alertUnexpectedMessage},
	} {
		t.Run(tc.name, func(t *testing.T) {
			r, _, _ := shake(t)
			peer := r.mirror()
			var k key
			wire := append(peer.seal(&k, nil, []byte("before ")), tc.wire(&peer, &k)...)
			got, err := openAll(&r, wire)
			if !strings.HasPrefix(string(got), "before ") || fmt.Sprint(err) != fmt.Sprint(tc.want) {
				t.Errorf("%q, %v; want %v", got, err, tc.want)
			}
		})
	}
}

// Each bit of a record counts.
func TestRecordEveryByteWrong(t *testing.T) {
	eachSuite(t, func(t *testing.T) {
		start, _, _ := shake(t)
		peer := start.mirror()
		wire := peer.seal(new(key), nil, []byte("hello"))
		for i := range 8 * len(wire) {
			p, r := bytes.Clone(wire), start
			p[i/8] ^= 1 << (i % 8)
			if got, err := openAll(&r, p); err == nil || len(got) > 0 {
				t.Errorf("bit %d: %q, %v", i, got, err)
			}
		}
	})
}

// A key that has been used enough is replaced before the next record.
func TestAlertLen(t *testing.T) {
	for i := 1; i < len(suites); i++ {
		r := records{suite: uint8(i), tails: new(secretTails)}
		if sealed := r.sealAlert(new(key), nil, alertCloseNotify); len(sealed) != r.alertLen() {
			t.Errorf("%s: an alert takes %d bytes, not %d", tls.CipherSuiteName(suites[i].id), len(sealed), r.alertLen())
		}
	}
}

func TestRecordLimit(t *testing.T) {
	r, _, _ := shake(t)
	r.tx.seq = maxSealed - 2
	peer := r.mirror()
	var k key
	first := r.tx.secret
	msg := pattern(5 * maxPlain)
	if got, err := openAll(&peer, r.seal(&k, nil, msg)); err != nil || !bytes.Equal(got, msg) {
		t.Fatalf("%d bytes, %v", len(got), err)
	}
	if r.tx.secret == first || r.tx.seq != 3 || peer.rx != r.tx {
		t.Errorf("%d records under the new key", r.tx.seq)
	}
}

// A client ignores tickets, in one record or many.
func TestRecordsOfClient(t *testing.T) {
	server, _, _ := shake(t)
	r := server.mirror()
	var k key
	ticket := append([]byte{messageTicket, 0, 1, 0}, make([]byte, 256)...)
	wire := server.padded(&k, recordHandshake, slices.Concat(ticket, ticket[:100]), 0)
	wire = append(wire, server.padded(&k, recordHandshake, ticket[100:], 0)...)
	wire = server.seal(&k, wire, []byte("data"))
	for cut := range wire {
		r := r
		if got, err := openAll(&r, wire, cut); string(got) != "data" || err != nil {
			t.Fatalf("cut at %d: %q, %v", cut, got, err)
		}
	}
}

// played seals records that the peer of r sends: in is a list of them, each a type, a length, a
// length of padding and the content. A KeyUpdate changes the key, as it must.
func (r *records) played(in []byte) (wire []byte) {
	peer := r.mirror()
	var k key
	for p := in; len(p) >= 3; {
		n := min(int(p[1]), len(p)-3)
		content := p[3 : 3+n]
		wire = append(wire, peer.padded(&k, p[0], content, int(p[2]))...)
		if message, ok := bytes.CutPrefix(content, []byte{messageKeyUpdate, 0, 0, 1}); ok && p[0] == recordHandshake && len(message) == 1 {
			k.update(&peer, &peer.tx)
		}
		p = p[3+n:]
	}
	return wire
}

// FuzzRecords plays a peer that knows the keys and sends whatever it likes. The result must not
// depend on how the bytes arrive.
func FuzzRecords(f *testing.F) {
	f.Add([]byte{recordData, 2, 0, 'h', 'i', recordAlert, 2, 5, 1, 0})
	f.Add([]byte{recordHandshake, 5, 0, messageKeyUpdate, 0, 0, 1, 1, recordData, 1, 0, 'x'})
	f.Add([]byte{recordHandshake, 3, 0, messageTicket, 0, 0, recordHandshake, 2, 0, 1, 0, recordData, 0, 9})
	server, _, _ := shake(f)
	f.Fuzz(func(t *testing.T, in []byte) {
		for _, r := range []records{server, server.mirror()} {
			wire := r.played(in)
			whole, each := r, r
			want, wantErr := openAll(&whole, bytes.Clone(wire))
			cuts := make([]int, len(wire))
			for i := range cuts {
				cuts[i] = i
			}
			got, err := openAll(&each, wire, cuts...)
			if !bytes.Equal(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) || whole != each {
				t.Fatalf("whole %q, %v; byte by byte %q, %v", want, wantErr, got, err)
			}
		}
	})
}

func BenchmarkRecord(b *testing.B) {
	for _, s := range suites[1:firstTLS12] {
		for _, size := range []int{131, 16 << 10} {
			b.Run(fmt.Sprintf("%s/%dB", tls.CipherSuiteName(s.id), size), func(b *testing.B) {
				useSuite(b, s.id)
				r, _, _ := shake(b)
				peer := r.mirror()
				var in, out, far key
				msg, wire, answer := pattern(size), []byte(nil), []byte(nil)
				b.SetBytes(int64(size))
				b.ReportAllocs()
				for b.Loop() { // the peer's half is about a third
					wire = peer.seal(&far, wire[:0], msg)
					plain, _, err := r.open(&in, wire)
					if err != nil {
						b.Fatal(err)
					}
					answer = r.seal(&out, answer[:0], plain)
				}
			})
		}
	}
}

// What a conn that wakes up pays for its keys.
func BenchmarkKeys(b *testing.B) {
	r, _, _ := shake(b)
	b.ReportAllocs()
	for b.Loop() {
		var k keys
		k.rx.ready(&r, &r.rx)
		k.tx.ready(&r, &r.tx)
	}
}
