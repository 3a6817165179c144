//go:build darwin || dragonfly || freebsd || linux || openbsd

package engine

import (
	"cmp"
	"fmt"
	"os"
	"strings"
)

// A SendMode says how loops send their output.
type SendMode string

// The send modes. The forced ones are for tests, whose load would seldom fill a batch.
const (
	SendAuto        SendMode = "auto"         // in batches under load, through io_uring where it is available and no seccomp filter is set
	SendRing        SendMode = "ring"         // the same under a filter that allows io_uring, or refuses it with an error
	SendNoRing      SendMode = "no-ring"      // the same without io_uring
	SendForcedBatch SendMode = "forced-batch" // always in batches, without io_uring
	SendForcedRing  SendMode = "forced-ring"  // always in batches, all of them through io_uring where it is available
)

// sendModeVariable is the environment variable that holds the default of Options.Sends.
const sendModeVariable = "KZFAST_SENDS"

// resolve returns the mode that m stands for in this process, which is never SendAuto.
func (m SendMode) resolve() (SendMode, error) {
	m = cmp.Or(m, SendMode(strings.ToLower(strings.TrimSpace(os.Getenv(sendModeVariable)))), SendAuto)
	switch m {
	case SendAuto:
		if hasSeccompFilter() { // which may kill the process at the first attempt
			return SendNoRing, nil
		}
		return SendRing, nil
	case SendRing, SendNoRing, SendForcedBatch, SendForcedRing:
		return m, nil
	}
	return "", fmt.Errorf("%s is %q: unset it, or set it to %q or %q to send with or without io_uring", sendModeVariable, m, SendRing, SendNoRing)
}
