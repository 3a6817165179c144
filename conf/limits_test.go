package conf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/internal/testutil/testkit"
)

// crowd writes a configuration with so many services, and its users beside it.
func crowd(t testing.TB, services, users int) (file string) {
	t.Helper()
	var member, people strings.Builder
	for i := range services {
		fmt.Fprintf(&member, `<service><name>s%[1]d</name><accept>ws://h:8000/%[1]d</accept><connect>tcp://10.0.0.1:%[2]d</connect><type>proxy</type>
<accept-options><ws.inactivity.timeout>30 s</ws.inactivity.timeout></accept-options><realm-name>all</realm-name>
<authorization-constraint><require-role>trader</require-role></authorization-constraint></service>
`, i, i%60000+1)
	}
	member.WriteString(`<security><realm><name>all</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules><login-module>
<type>file</type><success>required</success><options><file>users.xml</file></options></login-module></login-modules></authentication></realm></security>`)
	fmt.Fprintf(&people, `<jaas-config xmlns=%q><role><name>trader</name></role>`, usersNamespace)
	for i := range users {
		fmt.Fprintf(&people, "<user><name>user%d</name><password>p%[1]d</password><role-name>trader</role-name></user>\n", i)
	}
	people.WriteString("</jaas-config>")
	return filepath.Join(writeFiles(t, map[string]string{"member.xml": document(member.String()), "users.xml": people.String()}), "member.xml")
}

// What people bring is loaded; what is more is refused by the limit's name.
func TestLimits(t *testing.T) {
	testkit.Slow(t)
	for _, c := range []struct {
		services, users int
		fault           string
	}{
		{serviceCount.max, userCount.max, ""},
		{serviceCount.max + 1, 1, `the limit "services" of 10000`},
		{1, userCount.max + 1, `the limit "users" of 50000`},
	} {
		cfg, ds := Load(crowd(t, c.services, c.users), Options{})
		switch {
		case c.fault != "" && (len(ds) != 1 || !strings.Contains(ds[0].Text, c.fault)):
			t.Errorf("%d services and %d users: %v; want %q", c.services, c.users, ds, c.fault)
		case c.fault == "" && (len(ds) > 0 || len(cfg.Services) != c.services || len(cfg.Realms[0].Modules[0].Users.ByName) != c.users):
			t.Errorf("%d services and %d users: %v", c.services, c.users, ds)
		}
	}
}

// Each limit stands in the documents.
func TestLimitsAreDocumented(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range []limit{fileSize, elementCount, nesting, serviceCount, userCount, includeDepth} {
		if row := fmt.Sprintf("| %s | %s |", l.name, l.size()); !strings.Contains(string(page), row) {
			t.Errorf("docs/reference/limits.md has no row %s", row)
		}
	}
}

// BenchmarkLoad shows that time and memory grow no faster than the input.
func BenchmarkLoad(b *testing.B) {
	for _, size := range []struct{ services, users int }{{300, 1000}, {3000, 10000}, {10000, 33000}} {
		b.Run(fmt.Sprintf("%d services, %d users", size.services, size.users), func(b *testing.B) {
			file := crowd(b, size.services, size.users)
			b.ReportAllocs()
			for b.Loop() {
				if _, found := Load(file, Options{}); found.Failed() {
					b.Fatal(found)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/float64(size.services), "µs/service")
		})
	}
}
