module github.com/kzfast/kzfast/bench/peers/coder

go 1.27.0

toolchain go1.27.5

require github.com/coder/websocket v1.8.17
