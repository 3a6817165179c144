package run

import "testing"

func TestReasonSkipsTheUsage(t *testing.T) {
	for output, want := range map[string]string{
		"panic: x\n\ngoroutine 1\n": "panic: x",
		"Usage:\n  kzfast run [flags]\n\nkzfast: unknown flag: --defaults\n": "kzfast: unknown flag: --defaults",
	} {
		if got := reasonIn([]byte(output)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
