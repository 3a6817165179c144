//go:build linux

package webapp

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A Cache starts a caching proxy before addr, and returns its address.
type Cache func(t *testing.T, addr string) string

// Varnish is a [Cache] with the configuration that is built into varnishd.
func Varnish(t *testing.T, addr string) string {
	program, front := harness.Installed(t, "varnishd", "varnish"), "127.0.0.1:"+freePort()
	dir, err := os.MkdirTemp(harness.Scratch, "varnish-")
	if err != nil {
		t.Fatal(err)
	}
	harness.Start(t, dir, "varnish", nil, program, "-F", "-j", "none", "-n", dir, "-T", "none", "-a", front, "-b", addr).
		WaitFor("Child starts", 0, harness.Patience)
	return front
}

// OwnCache is a [Cache] that follows the built-in rules of Varnish, and needs no other program. Unlike Varnish, it does not
// combine concurrent requests, and keeps a response for as long as it runs.
func OwnCache(t *testing.T, addr string) string {
	c := &cache{backend: addr, transport: &http.Transport{DisableCompression: true}, objects: make(map[string][]*object)}
	t.Cleanup(c.transport.CloseIdleConnections)
	front := "127.0.0.1:" + freePort()
	serve(t, front, false, c)
	return front
}

type cache struct {
	backend   string
	transport *http.Transport

	mu      sync.Mutex
	objects map[string][]*object // by host and target
}

var (
	cacheableStatuses = []int{200, 203, 204, 300, 301, 304, 404, 410, 414}
	forbidsCaching    = regexp.MustCompile(`(?i)no-cache|no-store|private|max-?age=0\b`)
)

func (c *cache) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	o, err := c.lookUp(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	maps.Copy(w.Header(), o.response.Header.Clone())
	var body io.Reader = &objectReader{object: o}
	if w.Header().Get("Content-Encoding") == "gzip" && !strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		w.Header().Del("Content-Encoding")
		w.Header().Del("Content-Length")
		body, err = gzip.NewReader(body)
	}
	if err == nil {
		w.WriteHeader(o.response.StatusCode)
		_, err = io.Copy(flusher{w}, body)
	}
	if err != nil {
		panic(http.ErrAbortHandler)
	}
}

// lookUp returns the stored response to r, or asks the backend. The Cache-Control of a request has no effect.
func (c *cache) lookUp(r *http.Request) (*object, error) {
	key, out := r.Host+r.RequestURI, r.Clone(r.Context())
	out.RequestURI, out.URL.Scheme, out.URL.Host = "", "http", c.backend
	ip, _, _ := net.SplitHostPort(r.RemoteAddr)
	out.Header.Add("X-Forwarded-For", ip)
	if r.Method != http.MethodGet || r.Header.Get("Cookie") != "" || r.Header.Get("Authorization") != "" {
		return c.fetch(out)
	}
	out.Header.Set("Accept-Encoding", "gzip")
	c.mu.Lock()
	variants := c.objects[key]
	c.mu.Unlock()
	if i := slices.IndexFunc(variants, func(o *object) bool { return o.suits(out) }); i >= 0 {
		return variants[i], nil
	}
	o, err := c.fetch(out)
	if err == nil && o.isCacheable() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.objects[key] = append(c.objects[key], o)
	}
	return o, err
}

func (c *cache) fetch(r *http.Request) (*object, error) {
	response, err := c.transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	o := &object{response: response, grown: sync.NewCond(new(sync.Mutex))}
	go o.fill()
	return o, nil
}

// An object is a response that is read as fast as the backend sends it, however slow the client is.
type object struct {
	response *http.Response
	grown    *sync.Cond // its lock guards the rest
	body     bytes.Buffer
	end      error
}

func (o *object) isCacheable() bool {
	h := o.response.Header
	control := cmp.Or(h.Get("Surrogate-Control"), strings.Join(h.Values("Cache-Control"), ","))
	return slices.Contains(cacheableStatuses, o.response.StatusCode) && h.Get("Set-Cookie") == "" && h.Get("Vary") != "*" && !forbidsCaching.MatchString(control)
}

// suits reports whether r agrees with the request of o in the headers that Vary names.
func (o *object) suits(r *http.Request) bool {
	names := strings.Fields(strings.ReplaceAll(strings.Join(o.response.Header.Values("Vary"), ","), ",", " "))
	return !slices.ContainsFunc(names, func(name string) bool { return r.Header.Get(name) != o.response.Request.Header.Get(name) })
}

func (o *object) fill() {
	defer o.response.Body.Close()
	for buf := make([]byte, 32<<10); o.end == nil; o.grown.Broadcast() {
		n, err := o.response.Body.Read(buf)
		o.grown.L.Lock()
		o.body.Write(buf[:n])
		o.end = err
		o.grown.L.Unlock()
	}
}

// An objectReader reads the body of an object while it grows.
type objectReader struct {
	*object
	offset int
}

func (r *objectReader) Read(p []byte) (int, error) {
	r.grown.L.Lock()
	defer r.grown.L.Unlock()
	for r.offset == r.body.Len() {
		if r.end != nil {
			return 0, r.end
		}
		r.grown.Wait()
	}
	n := copy(p, r.body.Bytes()[r.offset:])
	r.offset += n
	return n, nil
}

// A flusher sends each write at once.
type flusher struct{ http.ResponseWriter }

func (f flusher) Write(p []byte) (int, error) {
	defer f.ResponseWriter.(http.Flusher).Flush()
	return f.ResponseWriter.Write(p)
}
