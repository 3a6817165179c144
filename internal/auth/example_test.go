package auth_test

import (
	"context"
	"fmt"
	"net/netip"

	"github.com/kzfast/kzfast/internal/auth"
)

func ExampleRealm_Check() {
	ctx, client := context.Background(), auth.Client{Addr: netip.MustParseAddr("192.0.2.1")}
	users := auth.NewUsers([]auth.User{{Name: "joe", Password: "welcome", Roles: []string{"AUTHORIZED"}}})
	realm := auth.Realm{Description: "Demo", Modules: []auth.Module{{Success: auth.Required, Login: users}}}
	if realm.Check(ctx, client, nil, nil).Status == auth.Challenge {
		fmt.Println("WWW-Authenticate:", realm.Challenge(false))
	}
	got := realm.Check(ctx, client, []byte("Basic am9lOndlbGNvbWU="), []string{"AUTHORIZED"})
	fmt.Println(got.Status == auth.OK, got.Principal)
	// Output:
	// WWW-Authenticate: Basic realm="Demo"
	// true joe
}
