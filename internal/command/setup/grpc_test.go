package setup

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestBehindGRPC(t *testing.T) {
	p := new(Plan)
	err := errors.Join(
		p.Behind("/shop.Orders/=grpc://localhost:50051 /shop.Orders/=grpc://localhost:50052 http://localhost:3000"), p.Front("localhost:8000"),
		p.SetHealthCheck("grpc.health.v1:shop.Orders"), p.Handover("resume"), p.Grace("30s"))
	if err != nil {
		t.Fatal(err)
	}
	text, err := p.Text()
	cfg, faults := conf.Parse("member.xml", []byte(text), conf.Options{})
	if err != nil || len(faults) > 0 {
		t.Fatalf("%v %s\n%s", err, faults, text)
	}
	var got []string
	for _, s := range cfg.Services {
		if s.HTTPProxy != nil {
			got = append(got, fmt.Sprintf("%s %v %q", s.Accepts[0].URI.Path, s.Connects, s.HTTPProxy.Upstream.Probe))
		}
	}
	const want = `/shop.Orders/ [grpc://localhost:50051/ grpc://localhost:50052/] "grpc.health.v1:shop.Orders"; / [http://localhost:3000/] ""`
	if strings.Join(got, "; ") != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestBehindGRPCWithWhatDoesNotFit(t *testing.T) {
	const backend = "grpc://localhost:50051"
	for want, answer := range map[string]func(*Plan) error{
		"omit the path":        func(p *Plan) error { return p.Behind(backend + "/v1/") },
		"cannot share clients": func(p *Plan) error { return p.Behind(backend + " http://localhost:3000") },
		"write grpc.health.v1": func(p *Plan) error { return errors.Join(p.Behind(backend), p.SetHealthCheck("/health")) },
		"behind a tunnel":      func(p *Plan) error { return errors.Join(p.Behind(backend), p.BehindFirewall("yes")) },
	} {
		if err := answer(new(Plan)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
