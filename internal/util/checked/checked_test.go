package checked

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// wantFault runs plant and flushes. It wants one fault whose message has all parts, or no fault if there are no parts.
func wantFault(t *testing.T, plant func(), parts ...string) {
	t.Helper()
	var faults []string
	OnFault(func(message string) { faults = append(faults, message) })
	defer OnFault(nil)
	plant()
	Flush()
	if len(faults) != min(len(parts), 1) {
		t.Fatalf("got the faults %q, want %q", faults, parts)
	}
	for _, part := range parts {
		if !strings.Contains(faults[0], part) {
			t.Errorf("no %q in:\n%s", part, faults[0])
		}
	}
}

func release(p *[]byte) { HoldBuffer(p, func() {}) }

func TestMisuseOfABufferIsReported(t *testing.T) {
	const write, second = "write after release: buffer", "second release: buffer"
	for name, c := range map[string]struct {
		misuse func(p *[]byte)
		want   string
	}{
		"first byte":     {func(p *[]byte) { (*p)[0] = 'x' }, write},
		"last byte":      {func(p *[]byte) { (*p)[999] = 'x' }, write},
		"append":         {func(p *[]byte) { _ = append(*p, 'x') }, write},
		"truncation":     {func(p *[]byte) { *p = (*p)[:0] }, write},
		"release":        {release, second},
		"release a copy": {func(p *[]byte) { release(new(*p)) }, second},
	} {
		t.Run(name, func(t *testing.T) {
			p := make([]byte, 1000, 4096)
			wantFault(t, func() { release(&p); c.misuse(&p) }, c.want, "released at:\n\tchecked.release ", "found at:")
		})
	}
}

type request struct {
	id   int
	body []byte
}

func TestMisuseOfAStructIsReported(t *testing.T) {
	r := new(request)
	wantFault(t, func() { Hold(r); r.body = []byte("x") }, "write after release: checked.request", "field body")
	wantFault(t, func() { Hold(r); Hold(r) }, "second release: checked.request")
	wantFault(t, func() { Hold(r); r.id++; Reclaim(r) }, "field id")
	wantFault(t, func() { Hold(r); Reclaim(r); r.id++; Hold(r) })
}

func TestWriteIsFoundBeforeTheEntryLeaves(t *testing.T) {
	r, other := new(request), new(request)
	wantFault(t, func() {
		Hold(other)
		Hold(r)
		r.id++
		structs.findFault().finish()
		r.id--
	}, "field id")
}

func TestQuarantineIsBounded(t *testing.T) {
	for _, c := range []struct{ size, wantHeld int }{{64, maxEntries}, {1 << 20, maxBytes >> 20}} {
		held := 0
		wantFault(t, func() {
			for range 2 * c.wantHeld {
				held++
				HoldBuffer(new(make([]byte, c.size)), func() { held-- })
			}
			if held != c.wantHeld {
				t.Errorf("it holds %d buffers of %d bytes, want %d", held, c.size, c.wantHeld)
			}
		})
		if held != 0 {
			t.Errorf("%d buffers are not recycled by Flush", held)
		}
	}
}

func TestAnyTenFilledBytesAreFound(t *testing.T) {
	filled := make([]byte, 3*len(block))
	Fill(filled)
	for at := range len(filled) - 9 {
		output := append([]byte("head"), filled[at:at+10]...)
		wantFault(t, func() { Inspect(output) }, "released memory in the output", `after "head`)
		wantFault(t, func() { InspectInput(filled[at:]) }, "released memory in the input")
	}
}

func TestOrdinaryOutputPasses(t *testing.T) {
	random := make([]byte, 4<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	wantFault(t, func() {
		Inspect(random)
		InspectInput(random)
		for b := range 256 {
			Inspect(bytes.Repeat([]byte{byte(b)}, 100))
		}
	})
}

func TestOnlyTheUsedPartIsFilled(t *testing.T) {
	p := make([]byte, 0, 64<<10)
	if got := fillUsed(p); len(got) != cap(p) || firstWritten(got) >= 0 {
		t.Fatalf("%d bytes of a new buffer are filled, want all", len(got))
	}
	for _, used := range []int{0, 1, len(block), len(block) + 1, 5000, cap(p)} {
		clear(p[:used])
		got := fillUsed(p)
		if at := firstWritten(p[:cap(p)]); at >= 0 || len(got) > used+2*len(block) {
			t.Errorf("after the use of %d bytes, %d are visited, and byte %d is not filled", used, len(got), at)
		}
	}
}

func TestFaultEndsTheProcess(t *testing.T) {
	const variable = "KZFAST_PLANT_FAULT"
	if os.Getenv(variable) != "" {
		defer func() { _ = recover() }()
		Inspect([]byte(block))
		return
	}
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), variable+"=1")
	_, err := child.Output()
	exit, ok := errors.AsType[*exec.ExitError](err)
	if !ok || exit.ExitCode() != ExitStatus {
		t.Fatalf("got %v, want the exit status %d", err, ExitStatus)
	}
	if said := string(exit.Stderr); !strings.HasPrefix(said, Prefix) || !strings.Contains(said, t.Name()) {
		t.Errorf("standard error has no fault with a stack:\n%s", said)
	}
}

func BenchmarkHoldBuffer(b *testing.B) {
	var free []*[]byte
	for b.Loop() {
		if len(free) == 0 {
			free = append(free, new(make([]byte, 0, 4096)))
		}
		p := free[len(free)-1]
		free = free[:len(free)-1]
		*p = append((*p)[:0], "a short message"...)
		HoldBuffer(p, func() { free = append(free, p) })
	}
	Flush()
}
