package reverse

import (
	"errors"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/recorded"
)

// linkMessages has every message of a link. The recorded samples use its field names.
type linkMessages struct {
	Welcome welcome
	Hello   hello
	Linked  helloReply
	Binding bindRequest
	News    bindReply
	Client  string
	Name    string
	Proofs  [2][]byte
}

func TestRecorded(t *testing.T) {
	parts := func(v *linkMessages) map[frameType]any {
		return map[frameType]any{typeWelcome: &v.Welcome, typeHello: &v.Hello, typeHelloReply: &v.Linked, typeBind: &v.Binding, typeBindReply: &v.News}
	}
	recorded.Test(t, recorded.Format{Name: "tunnel", Write: func() (b []byte) {
		var v linkMessages
		recorded.Fill("tunnel", &v, nil)
		for _, k := range []frameType{typeWelcome, typeHello, typeHelloReply, typeBind, typeBindReply} {
			b = jsonFrame(k, parts(&v)[k]).append(b)
		}
		return frame{typeOpen, 1, append(clientReply(someClient).append(nil), office...)}.append(b)
	}, Read: func(b []byte) (any, error) {
		v := new(linkMessages)
		for len(b) > 0 {
			f, n, err := parseFrame(b, maxFrameSize)
			if b = b[n:]; n == 0 {
				return nil, errors.Join(err, errors.New("no frame"))
			}
			if f.typ == typeOpen {
				m, n, _ := parseSOCKS(f.payload)
				v.Client, v.Name = m.client(someClient).String(), string(f.payload[n:])
			} else if err = f.decode(f.typ, parts(v)[f.typ]); err != nil {
				return nil, err
			}
		}
		v.Proofs = [2][]byte{keyA.proof(roleInner, v.Welcome.Nonce), keyA.proof(roleOuter, v.Hello.Nonce)}
		return v, nil
	}})
}
