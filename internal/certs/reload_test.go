package certs

import (
	"log/slog"
	"testing"
	"time"
)

func TestOnlyChangedFilesAreParsedAgain(t *testing.T) {
	x := &file{o: Options{File: t.TempDir() + "/tls.pem"}}
	until := time.Now().AddDate(1, 0, 0)
	first := made(t, until, "first.example.com")
	load := func(data []byte, wantNews, wantErr bool) {
		t.Helper()
		put(t, x.o.File, data)
		if news := x.load(readFile); news != wantNews || (x.err != nil) != wantErr {
			t.Fatalf("got news %v and error %v, want %v and %v", news, x.err, wantNews, wantErr)
		}
	}
	load(first, true, false)
	leaf := x.contents.pairs[0].leaf
	load(first, false, false)
	if x.contents.pairs[0].leaf != leaf {
		t.Error("an unchanged file was parsed again")
	}

	damaged := []byte("-----BEGIN damaged")
	load(damaged, true, true)
	load(damaged, false, true)
	load(first, true, false)
	load(made(t, until, "second.example.com"), true, false)
	if got := name(x.contents.pairs[0].leaf); got != "second.example.com" {
		t.Errorf("after a change, the certificate is for %s", got)
	}
}

func TestLogNamesTheChangedFile(t *testing.T) {
	first, second, until := t.TempDir()+"/first.pem", t.TempDir()+"/second.pem", time.Now().AddDate(1, 0, 0)
	put(t, first, made(t, until, "first"))
	put(t, second, made(t, until, "second"))
	log := new(lines)
	open(t, Options{File: first, More: []Options{{File: second}}, Log: slog.New(slog.NewTextHandler(log, nil))})
	put(t, second, made(t, until, "second"))
	log.await(t, `"certificates changed" file=`+second)
}
