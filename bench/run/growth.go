package run

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/kzfast/kzfast/bench/conf"
	"github.com/kzfast/kzfast/bench/load"
	"github.com/kzfast/kzfast/bench/proc"
)

// startup times a new process of e until its last route answers, and reads its memory. A kzfast then reloads with that route renamed.
func (b *Bench) startup(ctx context.Context, e *entrant) (r *load.Result, err error) {
	front, routes := atPort(e.port, conf.Front), e.routes()
	last := "/" + routes[len(routes)-1].Name
	if !awaitFree(front) {
		return nil, fmt.Errorf("something else serves %s already", front)
	}
	began := time.Now()
	if e.process, err = b.launch(e.name+".mixed", b.ServerCPU, e.args, false); err != nil {
		return r, err
	}
	defer e.kill()
	if err := e.process.awaitPage(ctx, "https://"+front+last); err != nil {
		return r, err
	}
	figures := &load.Startup{Start: time.Since(began)}
	r = &load.Result{Startup: figures}
	if figures.Memory, err = e.process.largestResident(); err != nil || !e.isKzfast() {
		return r, err
	}
	config := file(b.bin(e.siteConfig()))
	defer b.write(e.siteConfig(), config)
	b.write(e.siteConfig(), strings.ReplaceAll(config, last+"<", "/renamed<"))
	began = time.Now()
	if err := e.process.reload(ctx); err != nil {
		return r, err
	}
	err = e.process.awaitPage(ctx, "https://"+front+"/renamed")
	figures.Reload = time.Since(began)
	return r, err
}

// awaitPage waits up to a minute until url returns the backend's page.
func (p *process) awaitPage(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	transport := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} // the server is ours
	for {
		response, err := transport.RoundTrip(request)
		if err == nil {
			_ = response.Body.Close()
			if response.StatusCode == http.StatusOK && response.ContentLength == pageBytes {
				return nil
			}
			err = fmt.Errorf("%s with %d bytes", response.Status, response.ContentLength)
		}
		select {
		case <-p.ended:
			return fmt.Errorf("the server ended: %s", p.trace.said())
		case <-ctx.Done():
			return fmt.Errorf("no page at %s: %w", url, err)
		case <-time.After(2 * time.Millisecond):
		}
	}
}

// largestResident is the memory of the server's largest process. A sum would count twice what a worker shares with its master.
func (p *process) largestResident() (largest int64, err error) {
	pids, err := proc.Tree(p.cmd.Process.Pid)
	for _, pid := range pids {
		if m, err := proc.Resident([]int{pid}); err == nil { // a child may have ended
			largest = max(largest, m.RSS)
		}
	}
	return largest, err
}
