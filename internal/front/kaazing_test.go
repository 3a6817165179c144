package front_test

import (
	"github.com/kzfast/kzfast/internal/front"
	"github.com/kzfast/kzfast/internal/kaazing"
)

func init() {
	front.NewKaazing = kaazing.New
	front.KaazingOptions = func(s front.KaazingSettings) any { return kaazing.Options(s) }
}
