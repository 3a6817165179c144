//go:build linux

package operations

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kzfast/kzfast/e2e/harness"
)

// inSandbox starts a gateway with $1 loops, and then changes it to three, which takes a new process.
const inSandbox = `
exec 2>&1
export XDG_RUNTIME_DIR="$PWD"
configure() {
	cat >member.xml <<END
<gateway-config>
  <kz:gateway><kz:loops>$1</kz:loops></kz:gateway>
  <service><name>echo</name><accept>ws://127.0.0.1:8000/echo</accept><type>echo</type></service>
  <service><name>proxy</name><accept>ws://127.0.0.1:8001/</accept><connect>ws://127.0.0.1:8000/echo</connect><type>proxy</type>
    <connect-options><kz:connect.host>back-end</kz:connect.host></connect-options></service>
</gateway-config>
END
}
talk() { "$0" client --quiet --count 20 ws://127.0.0.1:8001/; }
configure "$1"
: >log
"$0" -config member.xml >>log 2>&1 & gateway=$!
trap 'cat log' EXIT
until grep -q 'Started server' log; do kill -0 $gateway; sleep 0.1; done
talk
! "$0" run --front 127.0.0.1:8000 || exit 1
configure 3
"$0" reload
talk
"$0" stop
wait $gateway
`

// gVisor reads SO_REUSEPORT only at bind, loses the events of nested epoll instances, and gives SO_PEERCRED of the caller.
func TestWithGVisor(t *testing.T) {
	t.Parallel()
	runsc := harness.Installed(t, "runsc", "runsc")
	for _, loops := range []string{"1", "2"} {
		t.Run("loops="+loops, func(t *testing.T) {
			t.Parallel()
			dir := harness.TestFolder(t)
			sandbox := []string{runsc, "--root", filepath.Join(dir, "state"), "--network=none", "--ignore-cgroups", "do", "--cwd", dir}
			if out, err := exec.Command(sandbox[0], append(sandbox[1:], "true")...).CombinedOutput(); err != nil {
				t.Skipf("gVisor does not start here, as user %d: %v: %s", os.Getuid(), err, out)
			}
			p := harness.Start(t, dir, "sandbox", nil, append(sandbox, "sh", "-ec", inSandbox, harness.Kzfast(t), loops)...)
			status, said := p.Exit(2*harness.Patience), p.Text(0)
			if status != 0 || strings.Count(said, "20 of 20 came back") != 2 || !strings.Contains(said, "cannot open 127.0.0.1:8000") || !strings.Contains(said, "loops=3") {
				t.Errorf("exit status %d:\n%s", status, said)
			}
		})
	}
}
