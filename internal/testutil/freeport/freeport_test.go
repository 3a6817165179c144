package freeport

import (
	"net"
	"strconv"
	"testing"
)

func TestTakenPortsAreNotFree(t *testing.T) {
	port := New(t)
	if !free(port) {
		t.Fatal("a free port is taken")
	}
	l, err := net.Listen("tcp", Loopback("127.0.0.2")+":"+strconv.Itoa(port))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if free(port) {
		t.Error("a port is free though somebody listens at one address")
	}
}
