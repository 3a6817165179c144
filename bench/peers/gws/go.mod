module github.com/kzfast/kzfast/bench/peers/gws

go 1.27.0

toolchain go1.27.5

require github.com/lxzan/gws v1.10.3

require github.com/klauspost/compress v1.17.9 // indirect
