package setup

import (
	"fmt"

	"github.com/kzfast/kzfast/conf"
)

// A member is what the template conf/cluster-member.xml needs to know.
type member struct {
	Number      int
	Namespace   string // of a KAAZING file, or "" for a kzfast file
	Public      string // host of the cluster
	Host        string // of the member
	Address     string
	ClusterPort int
	BasePort    int
	Shared      bool // the members share the port of the public host
}

// local members need nothing but this machine.
func local(n int) member {
	address := fmt.Sprintf("127.0.0.%d", 3+n)
	return member{Number: n, Public: "localhost", Host: address, Address: address, ClusterPort: 5941 + n, BasePort: 8001, Shared: true}
}

// sample members have the namespace, names and addresses of the vendor's high-availability guide.
func sample(n int) member {
	return member{Number: n, Namespace: conf.NS201409.URI(), Public: "example.com", Host: fmt.Sprintf("member%d.example.com", n), Address: fmt.Sprintf("172.19.19.%d", 3+n), ClusterPort: 5941 + n, BasePort: 8000}
}

// Names are the public hosts.
func (m member) Names() []string {
	if m.Shared {
		return []string{"${gateway.hostname}", "127.0.0.1"}
	}
	return []string{"${gateway.hostname}"}
}

// Listen is the option by which several members open a port of the public host.
func (m member) Listen(port string) string {
	if m.Shared {
		return "<kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>"
	}
	return "<tcp.bind>${gateway.ip.address}:${" + port + "}</tcp.bind>"
}
