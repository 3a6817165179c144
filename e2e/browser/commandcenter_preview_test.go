//go:build linux

package browser

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"time"

	"github.com/kzfast/kzfast/e2e/harness/chrome"
	"github.com/kzfast/kzfast/internal/admin/api"
)

var preview = flag.String("preview", "", "show the Command Center of a made-up cluster at an address, with the page's files as they are on the disk: make preview")

// showPreview serves until it is interrupted. A page that is loaded again has what was
// changed on the disk.
func showPreview() error {
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt)
	defer cancel()
	c, err := newMadeUpCluster(ctx, 4, 15_000)
	if err != nil {
		return err
	}
	c.members[3].become(api.Failed)
	go func() {
		for i := 0; ctx.Err() == nil; i++ {
			c.members[i%3].refuse(i)
			time.Sleep(3 * time.Second)
		}
	}()
	member := c.handler()
	files := http.StripPrefix(center, http.FileServer(http.Dir("../internal/admin/page/web")))
	server := &http.Server{Addr: *preview, ReadHeaderTimeout: time.Second, Handler: http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.URL.Path, center+"api/") {
			member.ServeHTTP(rw, r)
			return
		}
		rw.Header().Set("Cache-Control", "no-store")
		files.ServeHTTP(rw, r)
	})}
	context.AfterFunc(ctx, func() { server.Close() })
	fmt.Printf("http://%s%s for ann, who may change everything, and eve; the password is %s\n", *preview, center, chrome.MadeUpPassword)
	return server.ListenAndServe()
}
