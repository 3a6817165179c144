package logs

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// slogHandler is what wrote the access log in the released versions, except that it escapes all controls in JSON.
func slogHandler(w io.Writer, json bool) slog.Handler {
	options := &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		switch a.Key {
		case slog.LevelKey:
			return slog.Attr{}
		case slog.TimeKey:
			return slog.String("ts", a.Value.Time().UTC().Format(stamp))
		}
		return a
	}}
	if json {
		return slog.NewJSONHandler(controlEscaper{w}, options)
	}
	return slog.NewTextHandler(w, options)
}

// sameSpelling hides the one difference from slog: the access log escapes the replacement for an invalid byte.
var sameSpelling = strings.NewReplacer(`\ufffd`, "\ufffd").Replace

func TestInvalidByteIsEscapedInJSON(t *testing.T) {
	var got bytes.Buffer
	NewAccessLog(&got, true).Begin(time.Now(), "\xff").End()
	if want := `"msg":"\ufffd"`; !strings.Contains(got.String(), want) {
		t.Errorf("got %q, want %q in it", &got, want)
	}
}

func TestControlsAreEscapedInJSON(t *testing.T) {
	const text, want = "é\u009b\x7f\u202e", `"msg":"é\u009b\u007f\u202e"`
	var got bytes.Buffer
	NewAccessLog(&got, true).Begin(time.Now(), text).End()
	slog.New(jsonHandler(&got)).Info(text)
	if strings.Count(got.String(), want) != 2 {
		t.Errorf("got %q, want %q in both lines", &got, want)
	}
}

// wantSlogsBytes compares a record with a field of each kind in both formats.
func wantSlogsBytes(t *testing.T, at time.Time, text string, n int64, d time.Duration) {
	t.Helper()
	for _, json := range []bool{false, true} {
		var got, want bytes.Buffer
		r := NewAccessLog(&got, json).Begin(at, text)
		r.String("string", text)
		r.Bytes("bytes", []byte(text))
		r.Int("int", int(n))
		r.Uint("uint", uint64(n))
		r.Seconds("seconds", d)
		r.End()

		record := slog.NewRecord(at, slog.LevelInfo, text, 0)
		record.AddAttrs(slog.String("string", text), slog.String("bytes", text), slog.Int("int", int(n)), slog.Uint64("uint", uint64(n)),
			slog.Float64("seconds", d.Seconds()))
		if err := slogHandler(&want, json).Handle(context.Background(), record); err != nil {
			t.Fatal(err)
		}
		if sameSpelling(got.String()) != sameSpelling(want.String()) {
			t.Fatalf("text %.100q:\n got %.600q\nwant %.600q", text, &got, &want)
		}
	}
}

var awkwardTexts = []string{
	"", "plain", " ", "=", `"`, `\`, "\x00", "\a\b\f\v", "\n", "\r\n", "\t", "\x1b[31m", "\x7f", "<&>", "é", "\u0085", "\u00a0", "\u00ad", "\u2028", "\u2029",
	"\u202e", "\u3000", "\ufeff", "\ufffd", "😀", "\U0010ffff", "\xff", "\xc3", "\xe2\x80", "\xed\xa0\x80", "\xc0\xaf", "\" user=admin\nts=",
}

func TestRecordsHaveSlogsBytes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	anySize := func() int64 { return int64(random.Uint64()) >> random.IntN(64) }
	zone := time.FixedZone("", -(3*3600 + 1800))
	for range 20_000 {
		var text strings.Builder
		for range random.IntN(6) {
			switch random.IntN(4) {
			case 0:
				text.WriteByte(byte(random.Uint32()))
			case 1:
				text.WriteRune(random.Int32N(unicode.MaxRune >> random.IntN(14)))
			case 2:
				text.WriteString(strings.Repeat("/a", random.IntN(1<<random.IntN(11))))
			default:
				text.WriteString(awkwardTexts[random.IntN(len(awkwardTexts))])
			}
		}
		wantSlogsBytes(t, time.Unix(0, anySize()).In(zone), text.String(), anySize(), time.Duration(anySize()))
	}
}

func FuzzRecord(f *testing.F) {
	durations := []int64{0, 1, 999, 1000, 99_999, 100_000, 1e9, 1e15, math.MaxInt64, math.MinInt64}
	for i, text := range awkwardTexts {
		f.Add(int64(i)*999_999_999_999_999, text, int64(i-1), durations[i%len(durations)])
	}
	f.Fuzz(func(t *testing.T, at int64, text string, n, d int64) {
		wantSlogsBytes(t, time.Unix(0, at), text, n, time.Duration(d))
	})
}

func TestAccessLogOnStandardOutputAlwaysHasTimestamps(t *testing.T) {
	for _, on := range []bool{false, true} {
		var out testkit.Log
		l, _ := New(&out, "text", slog.LevelInfo)
		l.SetTimestamps(on)
		access, err := l.Access("stdout", false)
		if err != nil {
			t.Fatal(err)
		}
		access.Begin(time.Date(2026, 3, 4, 5, 6, 7, 8e6, time.UTC), "request").End()
		l.Close()
		if got, want := out.String(), "ts=2026-03-04T05:06:07.008Z msg=request\n"; got != want {
			t.Errorf("timestamps %v: got %q, want %q", on, got, want)
		}
	}
}
