module github.com/kzfast/kzfast/e2e/libraries/go

go 1.27.0

toolchain go1.27.5

require (
	github.com/coder/websocket v1.8.17
	github.com/gobwas/ws v1.6.1
	github.com/gorilla/websocket v1.5.3
	github.com/lxzan/gws v1.10.3
	golang.org/x/net v0.65.0
)

require (
	github.com/gobwas/httphead v0.1.0 // indirect
	github.com/klauspost/compress v1.17.9 // indirect
)
