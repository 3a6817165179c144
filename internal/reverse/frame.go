package reverse

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
)

// A frame is the unit of a link: one byte of type, three of payload length, four of stream ID, and the payload.
// Receivers skip unknown types and unknown JSON fields.
type frame struct {
	typ     frameType
	stream  uint32
	payload []byte // aliases the buffer that the frame was parsed from
}

type frameType byte

// These frame types apply only to the current connection of a link, so they are neither acknowledged nor replayed after
// a reconnect.
const (
	typeWelcome    frameType = 1 + iota // outer to inner, after the SOCKS method selection: a [welcome]
	typeHello                           // inner to outer: a [hello]
	typeHelloReply                      // outer to inner: a [helloReply]
	typeAck                             // 8 bytes with the total length of the reliable frames received, then the byte sendsReceipts
	typeBye                             // the link is closed permanently
)

// Reliable frames arrive exactly once and in order, across reconnects.
const (
	typeBind           frameType = 16 + iota // inner to outer: a [bindRequest]
	typeBindReply                            // outer to inner: a [bindReply]
	typeOpen                                 // outer to inner: a [clientReply], followed by the name
	typeAccept                               // inner to outer: the stream is open
	typeRefuse                               // inner to outer: offer the client elsewhere
	typeData                                 // bytes of a stream
	typeWindowUpdate                         // 4 bytes: an increment of the peer's send window
	typeCloseWrite                           // the sender writes no more
	typeClose                                // the sender neither writes nor reads any more
	typeReset                                // the stream is aborted
	typeReceiptOffer                         // inner to outer: the service supports delivery receipts
	typeReceiptRequest                       // outer to inner: send a typeReceipt, and treat the next typeCloseWrite as a full close
	typeReceipt                              // inner to outer: all data has reached the backend
)

// sendsReceipts is the value of the ninth byte of an ack frame, and says that the sender supports delivery receipts.
// Release 1.9.0 stops waiting for receipts if an ack lacks the byte.
const sendsReceipts = 1

const (
	headerSize   = 8
	maxDataSize  = 16 << 10 // payload of a data frame; bounds how long one stream delays the others
	maxFrameSize = 4 << 20  // payload of any frame
)

// parseFrame parses the frame at the start of p and returns its length, or 0 if p is incomplete.
func parseFrame(p []byte, maxPayload int) (f frame, n int, err error) {
	if len(p) < headerSize {
		return f, 0, nil
	}
	size := int(binary.BigEndian.Uint32(p) & 0xFFFFFF)
	if size > maxPayload {
		return f, 0, fmt.Errorf("a frame of %d bytes, limit %d", size, maxPayload)
	}
	n = headerSize + size
	if len(p) < n {
		return f, 0, nil
	}
	return frame{frameType(p[0]), binary.BigEndian.Uint32(p[4:]), p[headerSize:n:n]}, n, nil
}

func (f frame) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(f.typ)<<24|uint32(len(f.payload)))
	return append(binary.BigEndian.AppendUint32(b, f.stream), f.payload...)
}

// jsonFrame returns a frame of type typ whose payload is the message v, encoded as JSON.
func jsonFrame(typ frameType, v any) frame {
	payload, err := json.Marshal(v)
	if err != nil {
		panic(err) // cannot happen, because the messages hold only plain data
	}
	return frame{typ: typ, payload: payload}
}

// decode checks the type of f and unmarshals its payload into v.
func (f frame) decode(want frameType, v any) error {
	if f.typ != want {
		return fmt.Errorf("a frame of kind %d in the place of one of kind %d", f.typ, want)
	}
	if err := json.Unmarshal(f.payload, v); err != nil {
		return fmt.Errorf("a frame of kind %d: %w", want, err)
	}
	return nil
}

// A Gateway identifies a gateway to its peers.
type Gateway struct {
	Instance string `json:"instance"` // changes with a restart, but not with a reload
	Member   string `json:"member"`
	Release  string `json:"release"`
}

func (g *Gateway) truncate() {
	*g = Gateway{truncate(g.Instance), truncate(g.Member), truncate(g.Release)}
}

// A welcome tells an inner gateway which outer gateway it has reached.
type welcome struct {
	Gateway
	Format byte   `json:"format"` // see formats.Tunnel
	Loops  int    `json:"loops"`
	Nonce  []byte `json:"nonce"` // challenge for the inner gateway's keys
}

// A hello opens a link, or resumes one on a new connection.
type hello struct {
	Gateway
	Format   byte   `json:"format"`
	Link     string `json:"link"`               // random ID, known only to the two gateways
	Loop     int    `json:"loop"`               // the outer gateway's loop that is to own the link
	Again    bool   `json:"again,omitempty"`    // the link is being resumed
	Received uint64 `json:"received,omitempty"` // the total length of the reliable frames received, as in an ack
	Nonce    []byte `json:"nonce,omitempty"`    // challenge for the outer gateway's keys
}

// A helloReply tells the inner gateway from which offset to replay.
type helloReply struct {
	Received uint64 `json:"received,omitempty"`
}

// A bindRequest lists all names of an inner gateway, and replaces the previous request.
type bindRequest struct {
	Proofs [][]byte   `json:"proofs,omitempty"` // one HMAC for each key of the inner gateway, proving that it holds the key
	Names  []bindName `json:"names"`
}

type bindName struct {
	Name   string `json:"name"`
	Closed bool   `json:"closed,omitempty"` // the name accepts no new clients
}

// A bindReply is the response to a bindRequest. It is sent again whenever its value changes.
type bindReply struct {
	Loop    int          `json:"loop"` // the loop that owns the link
	Loops   int          `json:"loops"`
	Proofs  [][]byte     `json:"proofs,omitempty"` // one HMAC for each key that both gateways hold
	Names   []bindResult `json:"names"`
	Members []Member     `json:"members,omitempty"`
}

type bindResult struct {
	Name    string `json:"name"`
	Refused string `json:"refused,omitempty"` // why the name was refused; empty if it is bound
	Others  bool   `json:"others,omitempty"`  // another inner gateway accepts clients for the name
}

func (r bindResult) isBound() bool { return r.Refused == "" }

// A Member is another member of the outer cluster that listens at the rendezvous.
type Member struct {
	ID      string `json:"id"`
	Host    string `json:"host"`    // host:port of its rendezvous URI
	Address string `json:"address"` // host:port that reaches only this member; empty if unknown
}
