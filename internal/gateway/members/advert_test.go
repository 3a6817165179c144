package members

import (
	"testing"

	"github.com/kzfast/kzfast/balance"
	"github.com/kzfast/kzfast/cluster"
)

// What other members take also fits into what the cluster carries.
func TestAdvertsFitIntoRecords(t *testing.T) {
	if balance.MaxAdvertBytes > cluster.MaxAdvert {
		t.Errorf("adverts of %d bytes, the cluster takes %d", balance.MaxAdvertBytes, cluster.MaxAdvert)
	}
}
