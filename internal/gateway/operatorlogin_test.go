package gateway

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kzfast/kzfast/internal/testutil/freeport"
	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

func TestOperatorLoginEndsWithItsAccount(t *testing.T) {
	for _, c := range []struct {
		name     string
		old, new string // replaced in the user file and in the configuration
		stays    bool
	}{
		{name: "user removed", old: "<name>ann<", new: "<name>amy<"},
		{name: "password changed", old: "ann-secret", new: "other-secret"},
		{name: "role withdrawn", old: "<role-name>ADMINISTRATOR", new: "<role-name>AUTHORIZED"},
		{name: "another role required", old: "<kz:admin.role>ADMINISTRATOR", new: "<kz:admin.role>AUTHORIZED"},
		{name: "another user's password changed", old: "joe-secret", new: "other-secret", stays: true},
		{name: "viewers admitted", old: "</kz:gateway>", new: "<kz:viewer.role>*</kz:viewer.role></kz:gateway>", stays: true},
		{name: "realm renamed", old: ">staff<", new: ">crew<", stays: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			at, users := freeport.At(t, "127.0.0.1"), staffFile(t)
			config := fmt.Sprintf("<kz:gateway><kz:admin.listen>%s</kz:admin.listen><kz:admin.realm>staff</kz:admin.realm>"+
				"<kz:admin.role>ADMINISTRATOR</kz:admin.role></kz:gateway><security>%s</security>%s",
				at, strings.ReplaceAll(staffRealm, "FILE", users), echoAt("echo", "ws://"+localAddr(t)+"/", ""))
			g := startReloading(t, config)
			ann := newOperator(t, "http://"+at+"/commandcenter/", nil)
			if status := ann.login("ann", "ann-secret"); status != http.StatusOK {
				t.Fatalf("login: %d", status)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			defer cancel()
			stream := testkit.Must(ann.Do(testkit.Must(http.NewRequestWithContext(ctx, http.MethodGet, ann.base+"api/v1/stream", nil))))
			defer stream.Body.Close()

			edited := strings.ReplaceAll(string(testkit.Must(os.ReadFile(users))), c.old, c.new)
			if err := os.WriteFile(users, []byte(edited), 0o600); err != nil {
				t.Fatal(err)
			}
			g.reload(strings.ReplaceAll(config, c.old, c.new))

			if status := ann.ask("POST", "api/v1/services/echo/stop", "", nil); (status != http.StatusUnauthorized) != c.stays {
				t.Fatalf("stopping a service after the reload: %d, want the login to stay: %v", status, c.stays)
			}
			if !c.stays {
				if io.Copy(io.Discard, stream.Body); ctx.Err() != nil {
					t.Error("the event stream stays open")
				}
			}
		})
	}
}
