package replay

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/kzfast/kzfast/internal/util/buffers"
	"github.com/kzfast/kzfast/wsproto"
)

func TestRecord(t *testing.T) {
	var want []wsproto.Frame
	for _, n := range []int{0, 1, 125, 126, 65535, 65536} {
		data := bytes.Repeat([]byte{'x'}, n)
		want = append(want,
			wsproto.Frame{Op: wsproto.OpText, Fin: true, Len: int64(n), Data: data},
			wsproto.Frame{Op: wsproto.OpBinary, Len: 1 << 40, Off: 1 << 33, Data: data},
			wsproto.Frame{Op: wsproto.OpText, RSV1: true, Len: int64(n), Data: data},
			wsproto.Frame{Op: wsproto.OpContinuation, Fin: true, Len: int64(n), Data: data})
	}
	var b *buffers.Buffer
	for i := range want {
		b = AppendRecord(b, &want[i])
	}
	var got []wsproto.Frame
	Records(b.B).Each(func(f *wsproto.Frame) { got = append(got, *f) })
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%d frames came back, want the %d that were kept", len(got), len(want))
	}
}
