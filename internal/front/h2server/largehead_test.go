package h2server

import "testing"

// No size lies between the heads that are served and those that get 431.
func TestHeadOfAnySizeGetsAResponse(t *testing.T) {
	const limit, margin = 16 << 10, 128
	sizes := []int{limit / 2, limit * 3 / 4}
	for n := limit - margin; n <= limit; n++ {
		sizes = append(sizes, n)
	}
	for _, name := range []string{"cookie", "other"} {
		for _, n := range sizes {
			r := newRig(t, text("ok"))
			r.ask(1, true, get("/", name, repeat(n/2), name, repeat(n-n/2))...)
			r.say()
			status := r.answer(1).header(":status")
			served, refused := status == "200" && n < limit, status == "431" && n > limit-margin
			if !served && !refused {
				t.Fatalf("%d bytes in the header %q get the status %q", n, name, status)
			}
		}
	}
}
