package sealed

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/fips140"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"unicode"

	"golang.org/x/text/encoding"
	utf "golang.org/x/text/encoding/unicode"

	"paxos/internal/sys/input"
	"paxos/protocol"
)

const (
	// MinSecret and MaxSecret limit the length of a key, in bytes of text. 16 random bytes cannot
	// be guessed, but 16 bytes of words chosen by people can.
	MinSecret = 16
	MaxSecret = 4096

	keySize = 32 // AES-256

	// purpose separates the derived keys from other keys derived from the same secret.
	purpose = "paxos multicast datagrams, version 1"
)

// Secret is the content of a key file, which all processes of a cluster share.
type Secret []byte

// ReadSecret reads a key file. The key is text of MinSecret to MaxSecret bytes;
// leading and trailing white space is ignored. The path "-" means standard
// input. Errors include the file name.
func ReadSecret(files *input.Files, path string) (Secret, error) {
	f, err := files.Open(path)
	if err != nil {
		return nil, fmt.Errorf("reading the key: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, MaxSecret+1))
	if err != nil {
		return nil, fmt.Errorf("reading the key %s: %w", path, err)
	}
	if len(text) > MaxSecret {
		return nil, fmt.Errorf("the key %s is longer than %d bytes", path, MaxSecret)
	}
	secret := Secret(bytes.TrimSpace(stripByteOrderMark(text)))
	if err := secret.check(); err != nil {
		return nil, fmt.Errorf("the key %s %w", path, err)
	}
	return secret, nil
}

// markedEncodings are the encodings of a key file that begins with a byte order mark.
var markedEncodings = []encoding.Encoding{
	utf.UTF8BOM,
	utf.UTF16(utf.LittleEndian, utf.ExpectBOM),
	utf.UTF16(utf.BigEndian, utf.ExpectBOM),
}

// stripByteOrderMark removes the byte order mark or UTF-16 encoding that some editors and PowerShell add to
// text. It returns other keys unchanged, whatever their first bytes are.
func stripByteOrderMark(key []byte) []byte {
	for _, e := range markedEncodings {
		// A decoder replaces invalid bytes without an error, so only the way back shows that the key is text.
		text, _ := e.NewDecoder().Bytes(key)
		if again, _ := e.NewEncoder().Bytes(text); bytes.Equal(again, key) && !bytes.ContainsFunc(text, isUnprintable) {
			return input.Decode(key) // which also converts lone CRs
		}
	}
	return key
}

func isUnprintable(r rune) bool { return !unicode.IsPrint(r) && !unicode.IsSpace(r) }

func (s Secret) check() error {
	if len(s) < MinSecret {
		return fmt.Errorf("is %d bytes long, but must have at least %d: create one with paxos keygen", len(s), MinSecret)
	}
	return nil
}

// Exposed reports whether users other than the file's owner and group can read the file, or users
// other than its owner can write to it.
func Exposed(path string) (bool, error) {
	if path == input.Stdin {
		return false, nil
	}
	info, err := os.Stat(path)
	if err != nil {
		return false, fmt.Errorf("checking the key's permissions: %w", err)
	}
	return info.Mode().Perm()&0o027 != 0, nil
}

// keyring derives the keys of senders. It is not safe for concurrent use.
type keyring struct {
	expand hash.Hash // HMAC-SHA256 with the cluster's key
	input  [9]byte
	output [keySize]byte
}

// newKeyring derives the cluster's key, which is different for each cluster.
func newKeyring(secret Secret, cluster protocol.ClusterID) (*keyring, error) {
	if fips140.Enforced() {
		return nil, errors.New("cannot seal datagrams with GODEBUG=fips140=only, which forbids AES-GCM with counter nonces: set fips140=on instead")
	}
	prk, err := hkdf.Extract(sha256.New, secret, fmt.Appendf(nil, "%s, cluster %s", purpose, cluster))
	if err != nil {
		return nil, fmt.Errorf("deriving the cluster's key: %w", err)
	}
	return &keyring{expand: hmac.New(sha256.New, prk)}, nil
}

// sender returns the cipher of a sender. It takes half a microsecond and allocates
// 1.3 KB. An attacker can cause this with any sender ID, so the result is stored
// only after a tag was verified.
func (k *keyring) sender(id uint64) cipher.AEAD {
	// This is the first and only block of HKDF-Expand. hkdf.Expand creates a new HMAC for each
	// call, which takes twice the time and 10 more allocations.
	binary.LittleEndian.PutUint64(k.input[:], id)
	k.input[8] = 1
	k.expand.Reset()
	k.expand.Write(k.input[:])
	block, err := aes.NewCipher(k.expand.Sum(k.output[:0]))
	if err != nil {
		panic("sealed: AES rejected a 32-byte key: " + err.Error())
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		panic("sealed: GCM rejected AES: " + err.Error())
	}
	return aead
}
