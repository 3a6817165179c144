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

func TestFindUsesInAPool(t *testing.T) {
	services := []Service{
		{Name: "api", Pool: "app", Connects: []string{"http://10.0.0.6:80/api/", "http://app:80/api/"}},
		{Name: "chat", Pool: "app", Connects: []string{"ws://10.0.0.6:80/ws", "ws://app:80/ws"}},
		{Name: "old", BackEnds: []Target{{URI: "http://10.0.0.7:80/old/", Sessions: 100}}},
		{Name: "pool://app", Type: "pool", Pool: "app", BackEnds: []Target{
			{URI: "http://10.0.0.6:80/", Sessions: 1},
			{URI: "http://app:80/", Sessions: 30, Addresses: []Address{{URI: "http://10.0.0.7:80/", Sessions: 10}, {URI: "http://10.0.0.8:80/", Sessions: 20}}},
		}},
	}
	for _, c := range []struct{ target, service, want string }{
		{"10.0.0.7:80", "", "[api chat old] 110, others []"},
		{"10.0.0.6:80", "chat", "[api chat] 1, others []"},
		{"ws://10.0.0.7:80/ws", "", "[api chat] 10, others [old]"},
		{"http://app:80/api/", "", "[api chat] 30, others [old]"},
		{"http://app:80/", "pool://app", "[api chat] 30, others [old]"},
		{"http://app:80/other/", "", "[] 0, others []"},
	} {
		reached, others := FindUses(services, c.target, c.service)
		if got := fmt.Sprintf("%v %d, others %v", ServiceNames(reached), Connections(reached), ServiceNames(others)); got != c.want {
			t.Errorf("%s in %q: got %s, want %s", c.target, c.service, got, c.want)
		}
	}
}

func TestNameServicesCountsTheRestOfALongList(t *testing.T) {
	uses := make([]Use, 5000)
	for i := range uses {
		uses[i].Service = &Service{Name: fmt.Sprintf("s%04d", i)}
	}
	for n, want := range map[int]string{
		1:    "service s0000",
		3:    "services s0000, s0001 and s0002",
		5000: "services s0000, s0001, s0002, s0003, s0004, s0005 and 4994 more",
	} {
		if got := NameServices(uses[:n]); got != want {
			t.Errorf("%d services: got %.200q, want %q", n, got, want)
		}
	}
}
