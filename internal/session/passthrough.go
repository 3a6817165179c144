package session

import "encoding/binary"

// When TLS passes through the gateway, each peer ends with a close_notify alert, which the other need not wait for (RFC
// 8446 §6.1). The alert is encrypted and may be padded, so it looks like any other record. The loss of a single record
// at the end of a direction is therefore not reported as lost data. If that record did hold data, its recipient still
// detects the truncation, because it gets no close_notify.

// CountTLSRecords returns the number of records in p, or 0 unless p consists of whole TLS records with data or alerts.
func CountTLSRecords(p []byte) (n int) {
	const headBytes, alert, data = 5, 21, 23
	for ; len(p) > 0; n++ {
		if len(p) < headBytes || p[0] != data && p[0] != alert || p[1] != 3 {
			return 0
		}
		size := headBytes + int(binary.BigEndian.Uint16(p[3:]))
		if size > len(p) {
			return 0
		}
		p = p[size:]
	}
	return n
}

// MarkLost records that the data p cannot be delivered, because the session is ending. It calls [Entry.MarkIncomplete],
// unless p is the first lost data and is a single TLS record, which may be just a close_notify alert.
func (e *Entry) MarkLost(p []byte) {
	if e.marks&lostRecord == 0 && CountTLSRecords(p) == 1 {
		e.marks |= lostRecord
		return
	}
	e.MarkIncomplete()
}

// A writeTail describes the latest writes to a peer. If a write fails after the peer has closed, it shows whether the
// peer has missed more than one TLS record.
type writeTail struct {
	isOneRecord  bool // The latest write was a single TLS record, and no earlier write came after the peer's FIN.
	followsFIN   bool // The latest write came after the peer's FIN.
	isUnanswered bool // The peer has sent nothing since the latest write.
}

func (w *writeTail) add(p []byte, hasFIN bool) {
	w.isOneRecord, w.followsFIN = !w.followsFIN && CountTLSRecords(p) == 1, hasFIN
	w.isUnanswered = true
}
