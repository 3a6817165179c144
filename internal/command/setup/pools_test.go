package setup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/conf"
)

func TestPathsWithTheSameServersShareAPool(t *testing.T) {
	for _, c := range []struct {
		behind, cookie string
		want           []string // for each service: its pool, connects, policy and cookie
	}{
		{"/api,/ws=http://a:1,/api,/ws=http://b:1", "route", []string{
			"app [http://a:1/api http://b:1/api] round-robin route", "app [http://a:1/ws http://b:1/ws] round-robin route"}},
		{"http://a:1,http://b:1,/ws=ws://b:1/?v=2,/ws=ws://a:1/?v=2", "route", []string{
			"app [http://a:1/ http://b:1/] least-connections route", "app [ws://a:1/?v=2 ws://b:1/?v=2] least-connections route"}},
		{"/a,/b=http://a:1,/c=http://c:1,/d,/e=wss://d", "route", []string{
			"app [http://a:1/a] round-robin route", "app [http://a:1/b] round-robin route", "none [http://c:1/c] round-robin route-3",
			"app-2 [wss://d:443/d] least-connections route-4", "app-2 [wss://d:443/e] least-connections route-4"}},
		{"/a,/b=http://replicas:1", "", []string{"app [http://replicas:1/a] round-robin", "app [http://replicas:1/b] round-robin"}},
		{"/a,/b=mqtt", "", []string{"app [tcp://127.0.0.1:1883] in-order", "app [tcp://127.0.0.1:1883] in-order"}},
		{"/a,/b=unix:/run/app.sock", "", []string{"app [http://unix:/run/app.sock:/a] in-order", "app [http://unix:/run/app.sock:/b] in-order"}},

		// These share only some servers, differ in TLS, or request another path of each.
		{"/a,/b=http://a:1,/b=http://b:1", "", []string{"none [http://a:1/a] round-robin", "none [http://a:1/b http://b:1/b] round-robin"}},
		{"/a=http://a:1,/b=https://a:1", "", []string{"none [http://a:1/a] round-robin", "none [https://a:1/b] round-robin"}},
		{"/a=http://a:1/x,/a=http://b:1/y,/b=http://a:1,/b=http://b:1", "", []string{
			"none [http://a:1/x http://b:1/y] round-robin", "none [http://a:1/b http://b:1/b] round-robin"}},
	} {
		p := new(Plan)
		if err := errors.Join(p.Behind(c.behind), p.Front("localhost:8000"), p.SetStickyCookie(c.cookie)); err != nil {
			t.Fatalf("%s: %v", c.behind, err)
		}
		text, err := p.Text()
		if err != nil {
			t.Fatal(err)
		}
		cfg, faults := conf.Parse("gateway.xml", []byte(text), conf.Options{})
		if faults.Failed() {
			t.Fatalf("%s: %s\n%s", c.behind, faults, text)
		}
		var got []string
		for _, s := range cfg.Services {
			name, u := "none", s.Upstream()
			if s.Pool != nil {
				name = s.Pool.Name
			}
			got = append(got, strings.TrimSpace(fmt.Sprintf("%s %v %s %s", name, s.Connects, conf.Word(u.Policy), u.Cookie.Name)))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s:\n got %q\nwant %q", c.behind, got, c.want)
		}
	}
}
