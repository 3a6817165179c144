package cli

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/pprof/profile"
)

// A trickle responds to any request with 100 bytes, and pauses before each.
type trickle struct{ pause time.Duration }

func (s trickle) RoundTrip(r *http.Request) (*http.Response, error) {
	body, w := io.Pipe()
	go func() {
		for range 100 {
			select {
			case <-r.Context().Done():
				w.CloseWithError(context.Cause(r.Context()))
				return
			case <-time.After(s.pause):
				_, _ = w.Write([]byte{0})
			}
		}
		_ = w.Close()
	}()
	return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
}

func TestProfileTimesOutOnlyOnSilence(t *testing.T) {
	t.Parallel()
	for pause, arrives := range map[time.Duration]bool{patience: true, patience + 2*time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			g := &gateway{base: "http://localhost/", ctx: t.Context(), http: &http.Client{Transport: trickle{pause}}}
			if data, err := (&profileRequest{seconds: 1}).fetch(g, "self"); (err == nil) != arrives || (len(data) == 100) != arrives {
				t.Errorf("pauses of %v: %d bytes, %v", pause, len(data), err)
			}
		})
	}
}

func TestViewIsCheckedBeforeTheRecording(t *testing.T) {
	t.Parallel()
	busy, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer busy.Close()
	dir := t.TempDir()
	for want, p := range map[string]profileRequest{
		"address already in use": {address: busy.Addr().String()},
		"not defined: -nope":     {pprofFlags: []string{"-nope"}},
		"-focus: error parsing":  {pprofFlags: []string{"-focus=(*Loop).run"}},
		`"old" is not a flag`:    {pprofFlags: []string{"old", "-cum"}},
		"'go tool pprof'":        {pprofFlags: []string{"-h"}},
		"-diff_base: stat":       {pprofFlags: []string{"-diff_base", filepath.Join(dir, "none")}},
		"":                       {web: true, pprofFlags: []string{"-cum", "-base=http://127.0.0.1:1/heap"}},
	} {
		if err := p.checkView(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", p, err, want)
		}
	}
}

func TestTotalsOfABaseAreMarked(t *testing.T) {
	t.Parallel()
	saved := &profile.Profile{SampleType: []*profile.ValueType{{Type: "inuse_space", Unit: "bytes"}}}
	labelMember(saved, "gw1")
	var b bytes.Buffer
	file := filepath.Join(t.TempDir(), "all.pprof")
	if err := errors.Join(saved.Write(&b), os.WriteFile(file, b.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	if base, _, err := (fetcher{}).Fetch(file, 0, 0); err != nil || base == nil || !slices.Equal(base.Comments, []string{"Base of gw1: 0.00MB"}) {
		t.Errorf("got %v, %v", base, err)
	}
}
