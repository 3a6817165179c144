//go:build !linux

package logs

import "io"

func isJournal(io.Writer) bool { return false }
