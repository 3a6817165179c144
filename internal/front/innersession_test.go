package front

import (
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/httpproto/http1"
)

func TestOnlyClientsThatWillReturnCanResume(t *testing.T) {
	token := strings.Repeat("Q", 22)
	ours := "data: 1\nid: kz." + token + "." + token + ".1\n\n"
	events := []http1.Field{{Name: []byte("Content-Type"), Value: []byte("text/event-stream")}}
	confirmed := []http1.Field{{Name: []byte("kz-session"), Value: []byte("0")}}
	for name, c := range map[string]struct {
		state  innerSession
		fields []http1.Field
		body   []string
		want   bool
	}{
		"a confirmed session":       {noInnerSession, confirmed, []string{"data: 1\nid: 7\n\n"}, true},
		"no EventSource":            {noInnerSession, events, []string{ours}, false},
		"our ID":                    {innerAwaitsID, events, []string{ours, ": quiet\n"}, true},
		"our ID with CRLF":          {innerAwaitsID, events, []string{strings.ReplaceAll(ours, "\n", "\r\n")}, true},
		"half of our ID":            {innerAwaitsID, events, []string{ours[:20]}, false},
		"no ID":                     {innerAwaitsID, events, []string{"data: id: kz.\n\n"}, false},
		"then the backend's ID":     {innerAwaitsID, events, []string{ours + "id: 7\ndata: 2\n\n"}, false},
		"a quiet return":            {innerHasEventID, events, nil, true},
		"a return without a stream": {innerHasEventID, nil, []string{ours}, false},
	} {
		c.state.noteResponse(200, c.fields)
		for _, piece := range c.body {
			c.state.noteEvents([]byte(piece))
		}
		if got := c.state.canResume(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
