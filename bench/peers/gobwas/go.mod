module github.com/kzfast/kzfast/bench/peers/gobwas

go 1.27.0

toolchain go1.27.5

require github.com/gobwas/ws v1.6.1

require github.com/gobwas/httphead v0.1.0 // indirect
