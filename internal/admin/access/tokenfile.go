package access

import (
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/kzfast/kzfast/internal/admin/api"
	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// A tokenFile has the bearer tokens of programs, a line NAME ROLE TOKEN for each. It is
// read again when it has changed.
type tokenFile struct {
	path string

	mu     sync.Mutex
	read   fs.FileInfo // of what was read last
	tokens []programToken
	err    error // why there are none
}

type programToken struct {
	name string
	role api.Role
	hash [sha256.Size]byte
}

const (
	minTokenBytes     = 32 // too many to guess
	maxTokenFileBytes = 64 << 10
)

// find gives the program that a token belongs to. It takes the same time for any token.
func (f *tokenFile) find(token string) (o api.Operator, ok bool, err error) {
	if f.path == "" {
		return o, false, nil
	}
	tokens, err := f.current()
	hash := sha256.Sum256([]byte(token))
	for _, t := range tokens {
		if subtle.ConstantTimeCompare(hash[:], t.hash[:]) == 1 {
			o, ok = api.Operator{Name: t.name, Role: t.role, Via: "token"}, true
		}
	}
	return o, ok, err
}

// current gives the tokens that the file has now. If the file is wrong, no token is good.
func (f *tokenFile) current() ([]programToken, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now, err := os.Stat(f.path)
	if err != nil {
		f.read, f.tokens, f.err = nil, nil, err
		return nil, err
	}
	if f.read == nil || !os.SameFile(now, f.read) || now.Size() != f.read.Size() || !now.ModTime().Equal(f.read.ModTime()) || now.Mode() != f.read.Mode() ||
		time.Since(now.ModTime()) < time.Second { // another change may have left the same time
		f.tokens, f.err = readTokens(f.path)
		f.read = now
	}
	return f.tokens, f.err
}

// CheckTokenFile says what is wrong with a file of tokens.
func CheckTokenFile(path string) error {
	_, err := readTokens(path)
	return err
}

func readTokens(path string) ([]programToken, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if err := ownerOnly(info); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	text, err := io.ReadAll(io.LimitReader(file, maxTokenFileBytes+1))
	if err == nil && len(text) > maxTokenFileBytes {
		err = errors.New("the file is too long")
	}
	if err == nil {
		text, err = fileutil.Text(text)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	tokens, err := parseTokens(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s:%w", path, err)
	}
	return tokens, nil
}

// parseTokens reads the lines of a file. If one is wrong, no token of the file is good: the line may be there
// to take a right away.
func parseTokens(text string) (tokens []programToken, err error) {
	n := 0
	for line := range strings.Lines(text) {
		n++
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		if len(words) != 3 || !api.Role(words[1]).Known() {
			return nil, fmt.Errorf("%d: write NAME ROLE TOKEN, where ROLE is viewer or administrator", n)
		}
		if len(words[2]) < minTokenBytes {
			return nil, fmt.Errorf("%d: the token of %s is shorter than %d characters; make one with: openssl rand -hex 32", n, words[0], minTokenBytes)
		}
		tokens = append(tokens, programToken{words[0], api.Role(words[1]), sha256.Sum256([]byte(words[2]))})
	}
	return tokens, nil
}

// ownerOnly says why a file does not keep a secret.
func ownerOnly(info fs.FileInfo) error {
	if !info.Mode().IsRegular() {
		return errors.New("it is not a regular file")
	}
	if othersMay(info) {
		return fmt.Errorf("other users can read or change it (mode %04o); run: chmod 600", info.Mode().Perm())
	}
	return nil
}
