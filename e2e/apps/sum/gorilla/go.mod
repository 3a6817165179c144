module github.com/kzfast/kzfast/e2e/apps/sum/gorilla

go 1.27.0

toolchain go1.27.5

require github.com/gorilla/websocket v1.5.3
