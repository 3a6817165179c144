package demo

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
)

// Three counters have one client in turn.
func TestCounterGoesOnWhereTheLastOneLeft(t *testing.T) {
	token := ""
	for _, part := range []struct {
		says, answers, leaves string
	}{
		{"a b", "1 a,2 b", "#2 2"},
		{"c d", "3 c,4 d", "#2 4"},
		{"", "", "#0 4"},
	} {
		leaving, leave := context.WithCancel(t.Context())
		c := &counter{stopping: leaving, keys: io.Discard}
		s := httptest.NewServer(c)
		d := ws.Dialer{Header: ws.HandshakeHeaderHTTP(http.Header{"Kz-Resume": {token}})}
		conn, _, _, err := d.Dial(t.Context(), strings.Replace(s.URL, "http", "ws", 1))
		if err != nil {
			t.Fatal(err)
		}
		var answers []string
		for _, text := range strings.Fields(part.says) {
			if err := wsutil.WriteClientText(conn, []byte(text)); err != nil {
				t.Fatal(err)
			}
			answer, err := wsutil.ReadServerText(conn)
			if err != nil {
				t.Fatal(err)
			}
			answers = append(answers, string(answer))
		}
		if got := strings.Join(answers, ","); got != part.answers {
			t.Errorf("after %q: got %q, want %q", token, got, part.answers)
		}
		leave()
		head, err := ws.ReadHeader(conn)
		if err != nil || head.OpCode != ws.OpClose {
			t.Fatalf("left with %v, %v", head, err)
		}
		payload := make([]byte, head.Length)
		_, err = io.ReadFull(conn, payload)
		code, reason := ws.ParseCloseFrameData(payload)
		if err != nil || code != 1012 || reason != part.leaves {
			t.Errorf("left with %d %s, %v; want 1012 %s", code, reason, err, part.leaves)
		}
		_, token, _ = strings.Cut(reason, " ")
		conn.Close()
		c.clients.Wait()
		s.Close()
	}
}

// A page of another site may connect to any port of this machine, and must not press keys.
func TestCounterRefusesPages(t *testing.T) {
	s := httptest.NewServer(&counter{stopping: t.Context(), keys: io.Discard})
	defer s.Close()
	d := ws.Dialer{Header: ws.HandshakeHeaderHTTP(http.Header{"Origin": {"http://localhost:8001"}})}
	_, _, _, err := d.Dial(t.Context(), strings.Replace(s.URL, "http", "ws", 1))
	if err != ws.StatusError(http.StatusForbidden) {
		t.Errorf("got %v, want status 403", err)
	}
}

func TestCounterTellsKeys(t *testing.T) {
	var keys strings.Builder
	c := &counter{stopping: t.Context(), keys: &keys}
	s := httptest.NewServer(c)
	defer s.Close()
	conn, _, _, err := ws.Dial(t.Context(), strings.Replace(s.URL, "http", "ws", 1))
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{"/key b", "b", "/key q", "/key 12", "a /key b"} {
		if err := wsutil.WriteClientText(conn, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	conn.Close()
	c.clients.Wait()
	if keys.String() != "/key b\n" {
		t.Errorf("told %q, want only /key b", keys.String())
	}
}

// Two members that begin to listen at different moments hear the same numbers, which begin with 1.
func TestCounterSaysTheSameToAll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		leaving, leave := context.WithCancel(t.Context())
		c := &counter{began: time.Now(), stopping: leaving}
		var first, second bytes.Buffer
		go c.feed(&first)
		time.Sleep(250 * time.Millisecond)
		go c.feed(&second)
		time.Sleep(300 * time.Millisecond)
		leave()
		synctest.Wait()
		for heard, want := range map[*bytes.Buffer]string{&first: "1 2 3 4 5", &second: "3 4 5"} {
			var numbers []string
			for heard.Len() > 0 {
				text, err := wsutil.ReadServerText(heard)
				if err != nil {
					t.Fatal(err)
				}
				numbers = append(numbers, string(text))
			}
			if got := strings.Join(numbers, " "); got != want {
				t.Errorf("heard %s, want %s", got, want)
			}
		}
	})
}
