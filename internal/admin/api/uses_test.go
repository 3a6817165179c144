package api

import (
	"fmt"
	"testing"
)

func TestSplitURI(t *testing.T) {
	for uri, want := range map[string][2]string{
		"http://app:80/":                  {"app:80", "/"},
		"ws://[::1]:3000/chat?next=/a":    {"[::1]:3000", "/chat?next=/a"},
		"tcp://10.0.0.7:25":               {"10.0.0.7:25", ""},
		"http://unix:3000/":               {"unix:3000", "/"},
		"http://unix:/run/a%3Ab.sock:/v1": {"unix:/run/a:b.sock", "/v1"},
		"tcp://unix:@app":                 {"unix:@app", ""},
		"unix:/run/app.sock":              {"unix:/run/app.sock", ""},
		"pipe://inner":                    {},
	} {
		if address, path := SplitURI(uri); [2]string{address, path} != want {
			t.Errorf("%s: got %q and %q, want %q", uri, address, path, want)
		}
	}
}

func TestFindUses(t *testing.T) {
	service := func(name, uri string, sessions int, addresses ...Address) Service {
		return Service{Name: name, BackEnds: []Target{{URI: uri, Sessions: sessions, Addresses: addresses}}}
	}
	services := []Service{
		service("page", "http://10.0.0.7:3000/", 3),
		service("page-websockets", "ws://10.0.0.7:3000/", 2),
		service("chat", "ws://app:3000/chat", 30, Address{URI: "ws://10.0.0.7:3000/chat", Sessions: 10}, Address{URI: "ws://10.0.0.8:3000/chat", Sessions: 20}),
		service("blog", "http://blog:3000/", 100, Address{URI: "http://10.0.0.8:3000/", Sessions: 100}),
		service("wiki", "http://wiki.test:80/", 1000),
		service("news", "tcp://10.0.0.7:3000", 1),
		service("mail", "tcp://10.0.0.7:30000", 10000),
	}
	services[1].Parent, services[4].BackEnds[0].Transport, services[5].Type = "page", "10.0.0.7:3000", "broadcast"
	for _, c := range []struct{ target, service, want string }{
		{"10.0.0.7:3000", "", "[chat page wiki] 1013, others [news]"},
		{"10.0.0.7:3000", "chat", "[chat] 10, others [news page wiki]"},
		{"10.0.0.8:3000", "", "[blog chat] 120, others []"},
		{"app:3000", "", "[chat page wiki] 1033, others [blog news]"},
		{"ws://10.0.0.8:3000/chat", "", "[chat] 20, others [blog]"},
		{"http://10.0.0.7:3000/", "page", "[page] 3, others [chat news wiki]"},
		{"10.0.0.9:3000", "", "[] 0, others []"},
	} {
		reached, others := FindUses(services, c.target, c.service)
		if got := fmt.Sprintf("%v %d, others %v", ServiceNames(reached), Connections(reached), ServiceNames(others)); got != c.want {
			t.Errorf("%s in %q: got %s, want %s", c.target, c.service, got, c.want)
		}
	}
}
