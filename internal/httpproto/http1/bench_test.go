package http1

import "testing"

// BenchmarkRedirect renders the answer of a balancer.
func BenchmarkRedirect(b *testing.B) {
	name, location := []byte("location"), []byte("http://node1.example.com:8081/echo?topic=a")
	cookie := []byte("gwha-YZo3oS_B=bm9kZTE6ODA4MQ; Path=/echo")
	server := []byte("Kaazing Gateway")
	var r Reply
	var out []byte
	b.ReportAllocs()
	for b.Loop() {
		r.Reset()
		r.Status, r.Date, r.Server = 302, testDate, server
		r.Add(name, location)
		r.Cookies = append(r.Cookies, cookie)
		out = r.Append(out[:0])
	}
}
