//go:build !linux

package run

import (
	"context"
	"errors"
	"time"
)

func killUnderClients(context.Context, int, *process, string) (int, time.Duration, error) {
	return 0, 0, errors.New("the load generator needs Linux")
}
