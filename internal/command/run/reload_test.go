package run

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/logs"
	"github.com/kzfast/kzfast/internal/testutil/freeport"
)

// A system without upgrades reloads in place, and refuses only what needs a new process.
func TestReloadOnOtherSystems(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_RUNTIME_DIR", dir)
	file := filepath.Join(dir, "member.xml")
	write := func(loops, port int) {
		text := fmt.Sprintf(`<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
<service><name>echo</name><accept>tcp://127.0.0.1:%d</accept><type>echo</type></service>
<kz:gateway><kz:loops>%d</kz:loops></kz:gateway></gateway-config>`, port, loops)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(1, freeport.New(t))
	log, err := logs.New(io.Discard, "text", slog.LevelInfo)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	o := Options{Config: file, Version: "test"}
	r := newReloader(log, o, nil)
	r.supported = false
	cfg, faults := load(file, o.Reading)
	if cfg == nil {
		t.Fatal(faults)
	}
	g, err := r.start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	r.use(g, cfg, false)
	defer func() { _ = r.gateway.Stop(t.Context()) }()

	port := freeport.New(t)
	write(1, port)
	if r.attempt(t.Context(), request{number: 1}); r.Reloaded().Method != api.InPlace {
		t.Fatalf("got %+v, want a reload in place", r.Reloaded())
	}
	write(2, freeport.New(t))
	for _, dryRun := range []bool{false, true} {
		err := r.apply(t.Context(), request{dryRun: dryRun}, new(api.Reload))
		if !errors.Is(err, errNoExec) || !strings.Contains(err.Error(), "<kz:loops>") {
			t.Errorf("dry run %t: %v", dryRun, err)
		}
	}
	c, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		t.Fatal(err)
	}
	_ = c.Close()
}
