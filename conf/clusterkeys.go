package conf

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/kzfast/kzfast/internal/util/fileutil"
)

// A ByteKey is a secret with the id it is known by on the wire: two hex digits.
type ByteKey struct {
	ID  string
	Key []byte
}

// maxAffinityKeys is how many generations of cookie keys are accepted.
const maxAffinityKeys = 3

// clusterKeys reads kz:key-file and kz:affinity.key-file. Each has a key
// a line, in base64, with its id in front, two hexadecimal digits and a colon, or else the first byte of its SHA-256.
func (l *loader) clusterKeys(c *Cluster, s settings) {
	c.KeyFile = s.text("kz:key-file")
	l.locate(&c.KeyFile, &c.AffinityKeyFile)
	keys := l.gossipKeys(c, s)
	for _, k := range keys {
		c.Keys = append(c.Keys, k.Key)
	}
	c.AffinityKeys = affinityKeys(keys)
	if c.AffinityKeyFile != "" {
		keys, err := l.readKeys(c.AffinityKeyFile, 32)
		if err == nil && len(keys) > maxAffinityKeys {
			err = fmt.Errorf("%d keys, at most %d are accepted; remove the oldest", len(keys), maxAffinityKeys)
		}
		if err != nil {
			l.errorf(s.pos("kz:affinity.key-file"), "KZ-15", "affinity key file %s: %v", c.AffinityKeyFile, err)
		}
		c.AffinityKeys = keys
	}
}

// ClusterKeyVariable is the environment variable with the keys of a cluster that names no key file.
const ClusterKeyVariable = "KZFAST_CLUSTER_KEY"

// ClusterKeyText returns the value of [ClusterKeyVariable], without the quotes that docker's --env-file leaves in it.
func ClusterKeyText() string { return strings.Trim(os.Getenv(ClusterKeyVariable), " \t\r\n\"'") }

// clusterKeySizes are those of AES, in bytes.
var clusterKeySizes = []int{16, 24, 32}

// gossipKeys returns the keys in the cluster's key file, or else those in the environment.
func (l *loader) gossipKeys(c *Cluster, s settings) (keys []ByteKey) {
	text, at := ClusterKeyText(), s.pos("kz:key-file")
	var err error
	switch {
	case c.KeyFile == "" && text == "":
	case c.KeyFile == "":
		if keys, err = parseKeys(splitKeys(text), clusterKeySizes); err != nil {
			l.errorf(c.Pos, "KZ-15", "%s holds no usable key; set it to the text of a file from 'kzfast keys --make FILE', or to different base64 keys of 16, 24 or 32 bytes, separated by commas", ClusterKeyVariable)
		}
	case text != "" && strings.Contains(s.text("kz:key-file"), text):
		l.errorf(at, "KZ-15", "<kz:key-file> takes a path, and %s holds the key itself; remove the element", ClusterKeyVariable)
	default:
		if text != "" {
			l.warnf(at, "KZ-15", "%s is ignored, because <kz:key-file> names a file; remove one of the two", ClusterKeyVariable)
		}
		if keys, err = l.readKeys(c.KeyFile, clusterKeySizes...); err != nil {
			l.errorf(at, "KZ-15", "cluster key file %s: %v", c.KeyFile, err)
		}
	}
	return keys
}

// splitKeys returns the keys in a variable, which holds a list or the text of a key file.
func splitKeys(text string) (keys []string) {
	for line := range strings.Lines(text) {
		line, _, _ = strings.Cut(line, "#")
		keys = append(keys, strings.Fields(strings.ReplaceAll(line, ",", " "))...)
	}
	return keys
}

// affinityKeys makes keys for cookies of the cluster's: members that share
// these need no further file.
func affinityKeys(keys []ByteKey) (out []ByteKey) {
	for _, k := range keys[:min(len(keys), maxAffinityKeys)] {
		// An error says that more bytes were asked for than SHA-256 can give.
		if b, err := hkdf.Key(sha256.New, k.Key, nil, "kz-affinity-1", 32); err == nil {
			out = append(out, ByteKey{k.ID, b})
		}
	}
	return out
}

// readKeys reads one key per line: base64, in front of it optionally an id of
// two hex digits and a colon. Empty lines and lines starting with # are
// skipped. Without an id the key's first SHA-256 byte is it. A message never
// quotes a line.
func (l *loader) readKeys(path string, sizes ...int) ([]ByteKey, error) {
	if !l.cfg.Inherited() {
		if fi, err := os.Stat(path); err == nil && tooOpen(fi) {
			return nil, fmt.Errorf("its mode %v lets others read it; chmod 0600 it", fi.Mode().Perm())
		}
	}
	data, err := l.readSecret(path, "a secret key")
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w; create it or correct the path", err)
	}
	if err != nil {
		return nil, fmt.Errorf("%w; correct the path or its permissions", err)
	}
	if data, err = fileutil.Text(data); err != nil {
		return nil, err
	}
	return parseKeys(strings.Split(string(data), "\n"), sizes)
}

func parseKeys(lines []string, sizes []int) ([]ByteKey, error) {
	var keys []ByteKey
	for i, line := range lines {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		k, err := parseKey(line)
		if err != nil || !slices.Contains(sizes, len(k.Key)) {
			return nil, fmt.Errorf("line %d is not a base64 key of %s bytes; generate a key file with 'kzfast keys --make FILE'", i+1, strings.ReplaceAll(strings.Trim(fmt.Sprint(sizes), "[]"), " ", " or "))
		}
		if slices.ContainsFunc(keys, func(o ByteKey) bool { return o.ID == k.ID }) {
			return nil, fmt.Errorf("line %d has the id %s of an earlier line; give it another one", i+1, k.ID)
		}
		keys = append(keys, k)
	}
	if len(keys) == 0 {
		return nil, errors.New("it holds no key; write one base64 key per line")
	}
	return keys, nil
}

// plainBase64 makes one alphabet, without padding, of all that programs write (RFC 4648 §5).
var plainBase64 = strings.NewReplacer("-", "+", "_", "/", "=", "")

func parseKey(line string) (ByteKey, error) {
	id, text, ok := strings.Cut(line, ":")
	if !ok {
		id, text = "", line
	} else if b, err := hex.DecodeString(id); err != nil || len(b) != 1 {
		return ByteKey{}, errors.New("id is not two hex digits")
	}
	key, err := base64.RawStdEncoding.DecodeString(plainBase64.Replace(strings.TrimSpace(text)))
	if err != nil {
		return ByteKey{}, err
	}
	if id == "" {
		sum := sha256.Sum256(key)
		id = hex.EncodeToString(sum[:1])
	}
	return ByteKey{strings.ToLower(id), key}, nil
}

// keyBytes is the length of a key we make: AES-256.
const keyBytes = 32

// NewKeyFile gives the text of a file with one new key.
func NewKeyFile() []byte {
	key := make([]byte, keyBytes)
	rand.Read(key) // never fails
	return fmt.Appendf(nil, "# Key of a kzfast cluster. Anyone who has it can join.\n%s\n", base64.StdEncoding.EncodeToString(key))
}

// MakeKeyFile writes a file with one new key that nobody but its owner can
// read, and gives the element of <cluster> that names it. A file that exists
// is left alone.
func MakeKeyFile(path string) (element string, err error) {
	err = fileutil.WriteOutput(path, NewKeyFile(), 0o600, false)
	if errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("%w: replacing it would disconnect the members that use it; choose another name", err)
	}
	if err != nil {
		return "", err
	}
	return keyFileElement(PathFor(path)), nil
}

// keyFileElement is right in files that do not declare our namespace, too.
func keyFileElement(path string) string {
	var text strings.Builder
	_ = xml.EscapeText(&text, []byte(path)) // a Builder takes everything
	return fmt.Sprintf("<kz:key-file xmlns:kz=%q>%s</kz:key-file>", KZNamespace, text.String())
}
