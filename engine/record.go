//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"crypto/sha256"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"slices"
)

// The sizes, types and alerts of RFC 8446 that our record layer uses.
const (
	recordHead = 5                           // type, version, length (§5.1)
	maxPlain   = 16 << 10                    // what one record carries
	maxRecord  = recordHead + maxPlain + 256 // on the wire (§5.2)
	sealTag    = 16                          // of every suite
	secretSize = sha256.Size
	maxUpdates = 16 // KeyUpdates with no data between them
	// A KeyUpdate of 27 bytes costs as much as a hundred small records. So a peer may send maxUpdateBurst of them between
	// two sweeps of the keys, and one more for each record with updateCredit bytes of data.
	maxUpdateBurst = 250
	updateCredit   = 1 << 10
	maxSealed      = 1 << 24 // records under one key: 2^24.5 are safe with AES-GCM (§5.5)

	recordAlert     = 21
	recordHandshake = 22
	recordData      = 23

	messageTicket    = 4
	messageKeyUpdate = 24

	alertCloseNotify       tls.AlertError = 0
	alertUnexpectedMessage tls.AlertError = 10
	alertBadRecordMAC      tls.AlertError = 20
	alertRecordOverflow    tls.AlertError = 22
	alertIllegalParameter  tls.AlertError = 47
	alertDecodeError       tls.AlertError = 50
	alertUserCanceled      tls.AlertError = 90
)

type recordFlags uint8

const (
	recordClient  recordFlags = 1 << iota // we are the client
	updateOwed                            // a KeyUpdate goes before the next data
	endOwed                               // the peer's close_notify came, the handler does not know yet
	endTold                               // nothing more is delivered
	plainNext                             // the next Data is a prefix, and not encrypted
	closeNotified                         // our close_notify is written
)

// records is the record layer of one connection after its handshake (RFC 8446 §5; record12.go
// has TLS 1.2). It is all that an idle connection keeps: keys are made from the secrets when
// they are needed. The zero value belongs to no connection.
type records struct {
	rx, tx  direction
	tails   *secretTails // nil unless the secrets are longer than secretSize
	suite   uint8        // of suites, from 1
	flags   recordFlags
	updates uint8 // KeyUpdates, or warnings in TLS 1.2, since the last data
	headLen uint8
	head    [4]byte // headLen bytes: type and remaining length of a handshake message under way
}

// A direction is what one side sends.
type direction struct {
	secret [secretSize]byte
	seq    uint64 // number of the next record
}

// open decrypts the whole records at the front of p in place. plain is the data in
// them, moved together; rest is the front of a record that has not come whole. err is
// io.EOF behind a close_notify, a [tls.AlertError] that the peer is owed, or a
// *net.OpError with the peer's own alert; plain came before it and is valid.
func (r *records) open(k *key, p []byte) (plain, rest []byte, err error) {
	for {
		n, err := r.recordLen(p)
		if err != nil || len(p) < n {
			return plain[:len(plain):len(plain)], p, err
		}
		kind, content, err := r.openOne(k, p[:n])
		p = p[n:]
		switch {
		case err != nil:
		case kind != recordData && r.isTLS12():
			err = r.control12(kind, content)
		case kind == recordHandshake:
			err = r.handshake(k, content)
		case r.headLen > 0:
			err = alertUnexpectedMessage // §5.1: nothing comes between the parts of a message
		case kind == recordData:
			if len(content) > 0 {
				r.updates = 0
			}
			if k.updates > 0 && len(content) >= updateCredit {
				k.updates--
			}
			if len(plain) == 0 {
				plain = content
			} else {
				plain = append(plain, content...)
			}
		case kind == recordAlert:
			err = alerted(content)
		default:
			err = alertUnexpectedMessage
		}
		if err != nil {
			return plain[:len(plain):len(plain)], p, err
		}
	}
}

// recordLen returns the length of the record at the front of p, or that of its head
// when p does not hold it.
func (r *records) recordLen(p []byte) (int, error) {
	if len(p) > 0 && p[0] != recordData && (!r.isTLS12() || p[0] != recordAlert && p[0] != recordHandshake) {
		return 0, alertUnexpectedMessage
	}
	if len(p) < recordHead {
		return recordHead, nil
	}
	n := recordHead + int(binary.BigEndian.Uint16(p[3:]))
	if n > maxRecord {
		return 0, alertRecordOverflow
	}
	return n, nil
}

// openOne decrypts one record and takes its padding off (§5.2, §5.4).
func (r *records) openOne(k *key, record []byte) (kind byte, content []byte, err error) {
	k.ready(r, &r.rx)
	if r.isTLS12() {
		return r.openOne12(k, record)
	}
	p, err := k.aead.Open(record[recordHead:recordHead], k.number(r.rx.seq), record[recordHead:], record[:recordHead])
	if err != nil {
		return 0, nil, alertBadRecordMAC
	}
	r.rx.seq++
	if len(p) > maxPlain+1 {
		return 0, nil, alertRecordOverflow
	}
	for i := len(p) - 1; i >= 0; i-- {
		if p[i] != 0 {
			return p[i], p[:i], nil
		}
	}
	return 0, nil, alertUnexpectedMessage
}

// alerted says what the peer's alert means (§6). Its level has no meaning any more.
func alerted(p []byte) error {
	if len(p) != 2 {
		return alertDecodeError
	}
	switch a := tls.AlertError(p[1]); a {
	case alertCloseNotify:
		return io.EOF
	case alertUserCanceled: // a close_notify follows, or, from some versions of Java, does not
		return nil
	default:
		return &net.OpError{Op: "remote error", Err: a}
	}
}

// handshake takes part of the messages that may follow a handshake (§4.6): KeyUpdate,
// and session tickets if we are the client, which are ignored.
func (r *records) handshake(k *key, p []byte) error {
	if len(p) == 0 {
		return alertUnexpectedMessage
	}
	for len(p) > 0 {
		if r.headLen < 4 {
			n := copy(r.head[r.headLen:], p)
			r.headLen += uint8(n)
			p = p[n:]
			if r.headLen < 4 {
				break
			}
		}
		left := int(binary.BigEndian.Uint32(r.head[:]) & 0xffffff)
		switch {
		case r.head[0] == messageKeyUpdate && left == 1:
			if len(p) > 0 {
				return r.keyUpdate(k, p)
			}
		case r.head[0] == messageKeyUpdate || left == 0:
			return alertDecodeError
		case r.head[0] == messageTicket && r.flags&recordClient != 0:
			n := min(left, len(p))
			p = p[n:]
			binary.BigEndian.PutUint32(r.head[:], messageTicket<<24|uint32(left-n))
			if n == left {
				r.headLen = 0
			}
		default:
			return alertUnexpectedMessage
		}
	}
	return nil
}

// keyUpdate changes the peer's key (§4.6.3). p is the message's only byte, which ends
// its record. Our answer goes out with our next data, one for any number of requests.
func (r *records) keyUpdate(k *key, p []byte) error {
	r.headLen = 0
	r.updates++
	k.updates++
	switch {
	case len(p) > 1 || r.isFlooded(k):
		return alertUnexpectedMessage
	case p[0] > 1:
		return alertIllegalParameter
	case p[0] == 1:
		r.flags |= updateOwed
	}
	k.update(r, &r.rx)
	return nil
}

// isFlooded reports whether the peer, whose key is k, has sent too many KeyUpdates or warnings.
func (r *records) isFlooded(k *key) bool { return r.updates > maxUpdates || k.updates > maxUpdateBurst }

// seal appends p to dst in as many records as it needs. A KeyUpdate goes first when
// the peer asked for one or the key has been used enough.
func (r *records) seal(k *key, dst, p []byte) []byte {
	for len(p) > 0 {
		if r.flags&updateOwed != 0 || r.tx.seq >= maxSealed && !r.isTLS12() {
			r.flags &^= updateOwed
			dst = r.sealOne(k, dst, recordHandshake, []byte{messageKeyUpdate, 0, 0, 1, 0})
			k.update(r, &r.tx)
		}
		n := min(len(p), maxPlain)
		dst = r.sealOne(k, dst, recordData, p[:n])
		p = p[n:]
	}
	return dst
}

// sealAlert appends an alert to dst; all but a close_notify and a no_renegotiation are fatal.
func (r *records) sealAlert(k *key, dst []byte, a tls.AlertError) []byte {
	level := byte(2)
	if a == alertCloseNotify || a == alertNoRenegotiation {
		level = alertWarning
	}
	return r.sealOne(k, dst, recordAlert, []byte{level, byte(a)})
}

// alertLen returns the length of a sealed alert.
func (r *records) alertLen() int {
	const alert, contentType = 2, 1
	if r.isTLS12() {
		return recordHead + len(key{}.iv) - suites[r.suite].iv + alert + sealTag
	}
	return recordHead + alert + contentType + sealTag
}

func (r *records) sealOne(k *key, dst []byte, kind byte, p []byte) []byte {
	k.ready(r, &r.tx)
	if r.isTLS12() {
		return r.sealOne12(k, dst, kind, p)
	}
	at, n := len(dst), len(p)+1+sealTag
	dst = slices.Grow(dst, recordHead+n)
	dst = append(dst, recordData, 3, 3, byte(n>>8), byte(n))
	dst = append(append(dst, p...), kind)
	head, body := dst[at:at+recordHead], dst[at+recordHead:]
	k.aead.Seal(body[:0], k.number(r.tx.seq), body, head)
	dst = dst[:at+recordHead+n]
	r.tx.seq++
	return dst
}
