package front

import (
	"bytes"
	"slices"
	"testing"

	"github.com/kzfast/kzfast/wsproto"
)

func TestBridgeAnnouncesLongMessages(t *testing.T) {
	t.Parallel()
	text := func(size int) []byte { return wsproto.AppendFrame(nil, wsproto.OpText, make([]byte, size)) }
	announced := func(size string) []byte {
		return wsproto.AppendFrame(nil, wsproto.OpText, []byte(bridgedBeat+" "+size))
	}
	fragments := slices.Concat(wsproto.AppendHeader(nil, wsproto.OpText, false, false, 0), wsproto.AppendFrame(nil, wsproto.OpContinuation, make([]byte, 20000)))
	for name, tt := range map[string]struct {
		reads [][]byte
		want  []byte
	}{
		"short":           {[][]byte{text(10), text(16383)}, slices.Concat(text(10), text(16383))},
		"behind another":  {[][]byte{slices.Concat(text(10), text(16384))}, slices.Concat(text(10), announced("16384"), text(16384))},
		"in two reads":    {[][]byte{text(70000)[:100], text(70000)[100:]}, slices.Concat(announced("70000"), text(70000))},
		"a broken header": {[][]byte{text(70000)[:5], text(70000)[5:]}, slices.Concat(announced("1048576"), text(70000))},
		"fragments":       {[][]byte{fragments}, slices.Concat(announced("1048576"), fragments)},
	} {
		b, client, _ := signalingBridge()
		b.frames.signals.Progress = true
		for _, p := range tt.reads {
			b.frames.forwardMessages(client, p)
		}
		if got := client.Out.Bytes(); !bytes.Equal(got, tt.want) {
			t.Errorf("%s: got %.40q, want %.40q", name, got, tt.want)
		}
	}
}
