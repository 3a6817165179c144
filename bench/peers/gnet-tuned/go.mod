module github.com/kzfast/kzfast/bench/peers/gnet-tuned

go 1.27.0

toolchain go1.27.5

require (
	github.com/gobwas/ws v1.6.1
	github.com/panjf2000/gnet/v2 v2.10.2
)

require (
	github.com/gobwas/httphead v0.1.0 // indirect
	github.com/panjf2000/ants/v2 v2.12.1 // indirect
	github.com/valyala/bytebufferpool v1.0.0 // indirect
	go.uber.org/multierr v1.11.0 // indirect
	go.uber.org/zap v1.28.0 // indirect
	golang.org/x/sync v0.11.0 // indirect
	golang.org/x/sys v0.30.0 // indirect
	gopkg.in/natefinch/lumberjack.v2 v2.2.1 // indirect
)
