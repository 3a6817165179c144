package gateway

import (
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A start that fails names the rule, as the check of a configuration does.
func TestStartFaultsNameTheirRule(t *testing.T) {
	t.Parallel()
	ip := freeport.Loopback("127.0.0.38")
	port := freeport.New(t)
	l, err := net.Listen("tcp", hostPort(ip, port))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for rule, body := range map[string]string{
		"B-4":  echoAt("echo", fmt.Sprintf("ws://%s:%d/", ip, port), ""),
		"C-14": fmt.Sprintf("<cluster><name>taken</name><accept>tcp://%s:%d</accept></cluster>", ip, port) + echoAt("echo", fmt.Sprintf("ws://%s:%d/", ip, freeport.New(t)), ""),
	} {
		cfg := load(t, body)
		g, err := New(cfg, Options{})
		if err != nil {
			t.Fatal(err)
		}
		err = g.Start(t.Context())
		if !errors.Is(err, syscall.EADDRINUSE) {
			t.Fatalf("%s: got %v, want %v", rule, err, syscall.EADDRINUSE)
		}
		if !strings.HasPrefix(err.Error(), cfg.File+":1:") || !strings.Contains(err.Error(), ": ["+rule+"] error: ") {
			t.Errorf("%s: got %q", rule, err)
		}
		if runtime.GOOS == "linux" && !strings.HasSuffix(err.Error(), "; this gateway already uses the port: give each of its addresses a different port") {
			t.Errorf("%s: who has it is not said: %q", rule, err)
		}
	}
}

// An IPv6 address that clients are to use, and another program has, is missed as any other is.
func TestStartWithoutItsIPv6Address(t *testing.T) {
	l, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		t.Skip("this machine has no IPv6: ", err)
	}
	defer l.Close()
	g, err := New(load(t, echoAt("echo", fmt.Sprintf("ws://%s/", l.Addr()), "")), Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := g.Start(t.Context()); !errors.Is(err, syscall.EADDRINUSE) {
		t.Errorf("got %v, want %v", err, syscall.EADDRINUSE)
	}
}
