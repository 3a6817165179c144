//go:build !linux

// Command loadtest needs Linux. On other systems it says how to run it in a container.
package main

import (
	"fmt"
	"os"
)

func main() {
	fmt.Fprintln(os.Stderr, `make bench needs Linux, because its load generator uses epoll and /proc. Run it in a container:
  docker run --rm -v "$PWD":/src -w /src golang:1.27 make bench`)
	os.Exit(1)
}
