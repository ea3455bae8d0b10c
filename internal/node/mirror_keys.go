package node

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"time"

	"galgo"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/storage/disk"
	"galgo/internal/sys/clock"
)

const (
	// mirrorKeyFile has the random key of a single node. It is written when it is first needed.
	mirrorKeyFile = "MIRROR_KEY"

	sealedVersion  = 1
	wrappedKeySize = 12 + len(sealKey{}) + 16
)

var (
	errNoSecret = galgo.Errorf(galgo.CodeFeatureUnavailable, "cannot store the source's credentials: they are encrypted with the cluster's secret, "+
		"and it has none; set cluster.auth.enabled and cluster.auth.shared_secret on all nodes")
	errNoMirrorKey = errors.New("cannot decrypt the source's credentials, because the cluster's secret or the file " + mirrorKeyFile +
		" has changed: give them again with galgo mirror update")
)

type sealKey [32]byte

func (k sealKey) aead() cipher.AEAD {
	block, _ := aes.NewCipher(k[:]) // Both fail only for other sizes.
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// sealedCredentials are stored in base64. Each encrypted part is AES-256-GCM, with its nonce first.
//
//	off  size  field
//	  0     1  version  1
//	  1     1  count    of the wrapped keys
//	  2     n  keys     60 bytes each: one random key, encrypted with each of the node's
//	        n  body     encrypted with the random key; it also authenticates all before it
type sealedCredentials struct{ head, body []byte }

func decodeSealed(text string) (sealedCredentials, bool) {
	b, err := base64.StdEncoding.DecodeString(text)
	if err != nil || len(b) < 2 || b[0] != sealedVersion {
		return sealedCredentials{}, false
	}
	end := min(2+int(b[1])*wrappedKeySize, len(b))
	return sealedCredentials{b[:end], b[end:]}, end < len(b)
}

func (s sealedCredentials) open(key sealKey) (plain []byte, ok bool) {
	for wrapped := range slices.Chunk(s.head[2:], wrappedKeySize) {
		if inner, err := key.aead().Open(nil, nil, wrapped, nil); err == nil {
			plain, err = sealKey(inner).aead().Open(nil, nil, s.body, s.head)
			return plain, err == nil
		}
	}
	return nil, false
}

func (s sealedCredentials) opensWith(key sealKey) bool {
	_, ok := s.open(key)
	return ok
}

// mirrorKeys seals the credentials of mirrors (M18). During a rotation it seals them for both secrets, so that they are ready
// for its last step from its first.
type mirrorKeys struct {
	disk    disk.Disk
	secrets func() secrets // nil for a single node

	mu sync.Mutex
	// seen has each key that this process has had, because a rotation may be over before anything is sealed again.
	seen []sealKey
}

// newMirrorKeys must be called after n.cluster is set.
func newMirrorKeys(n *Node, d disk.Disk) *mirrorKeys {
	k := &mirrorKeys{disk: d}
	if c := n.cluster; c != nil {
		k.secrets = func() secrets {
			if !n.cfg.Cluster.Auth.Enabled { // Nothing would show that the nodes have the same secret.
				return secrets{}
			}
			return *c.secrets.Load()
		}
		k.seen = keysOf(k.secrets())
	}
	return k
}

func keysOf(s secrets) (keys []sealKey) {
	for _, secret := range []string{s.own, s.second} {
		if secret != "" {
			mac := hmac.New(sha256.New, []byte(secret))
			mac.Write([]byte("galgo mirror credentials"))
			keys = append(keys, sealKey(mac.Sum(nil)))
		}
	}
	return keys
}

// load returns the keys to seal with. A node that has become a cluster only opens with its file.
func (k *mirrorKeys) load() (keys []sealKey, fileErr error) {
	stored, err := disk.ReadFile(k.disk, mirrorKeyFile, keyFileMax)
	if err != nil && !errors.Is(err, disk.ErrNotExist) {
		fileErr = fmt.Errorf("cannot read %s in the data directory; check its owner and the device: %w", mirrorKeyFile, err)
	}
	if len(stored) == len(sealKey{}) && sealKey(stored) != (sealKey{}) { // A failed device can return zeros, which anybody could guess.
		keys = k.remember(sealKey(stored))
	}
	if k.secrets != nil {
		keys = k.remember(keysOf(k.secrets())...)
	}
	return keys, fileErr
}

func (k *mirrorKeys) remember(keys ...sealKey) []sealKey {
	for _, key := range keys {
		if !slices.Contains(k.seen, key) {
			k.seen = append(k.seen, key)
		}
	}
	return keys
}

// Seal encrypts credentials. Their key is durable when it returns.
func (k *mirrorKeys) Seal(plain []byte) (string, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	keys, err := k.load()
	if k.secrets == nil {
		if err != nil {
			return "", err
		}
		if len(keys) == 0 {
			keys = k.remember(randomKey())
		}
		// A file that can be read may still be from a write whose sync has failed.
		if err := disk.Replace(k.disk, mirrorKeyFile, [][]byte{keys[0][:]}); err != nil {
			return "", fmt.Errorf("cannot write %s in the data directory; check its space and the device: %w", mirrorKeyFile, err)
		}
	}
	if len(keys) == 0 {
		return "", errNoSecret
	}
	inner, head := randomKey(), []byte{sealedVersion, byte(len(keys))}
	for _, key := range keys {
		head = key.aead().Seal(head, nil, inner[:], nil)
	}
	return base64.StdEncoding.EncodeToString(inner.aead().Seal(slices.Clone(head), nil, plain, head)), nil
}

// Open decrypts credentials. They are outdated unless they are sealed for exactly the present keys.
func (k *mirrorKeys) Open(sealed string) (plain []byte, outdated bool, err error) {
	s, ok := decodeSealed(sealed)
	if !ok {
		return nil, false, errors.New("the source's credentials are stored in an unknown format: give them again with galgo mirror update")
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	keys, fileErr := k.load()
	outdated = int(s.head[1]) != len(keys) || slices.ContainsFunc(keys, func(key sealKey) bool { return !s.opensWith(key) })
	for _, key := range k.seen {
		if plain, ok := s.open(key); ok {
			return plain, outdated, nil
		}
	}
	if fileErr != nil {
		return nil, false, fileErr
	}
	return nil, false, errNoMirrorKey
}

// retireMirrorKey removes the key that a member of a cluster has from its time as a single node. It would still open the
// credentials in old parts of the log.
func (n *Node) retireMirrorKey(ctx context.Context) {
	const interval = 10 * time.Second
	for clock.Sleep(ctx, clock.System{}, interval) && n.sealer.hasFile() {
		if fresh, _ := clock.Await(ctx, clock.System{}, time.Time{}, n.backend.Fresh); !fresh {
			continue
		}
		if err := n.sealer.removeUnusedFile(n.backend.View().Mirrors().All()); err != nil {
			n.log.Warn("cannot remove a key that no mirror needs any more; delete it from the data directory", "file", mirrorKeyFile, "err", err)
			return
		}
	}
}

func (k *mirrorKeys) hasFile() bool {
	_, err := disk.ReadFile(k.disk, mirrorKeyFile, keyFileMax)
	return !errors.Is(err, disk.ErrNotExist)
}

// removeUnusedFile does nothing unless the cluster's secrets open the credentials of all mirrors.
func (k *mirrorKeys) removeUnusedFile(all iter.Seq[*mirrors.Mirror]) error {
	for m := range all {
		if s, ok := decodeSealed(m.Sealed); m.Sealed != "" && (!ok || !slices.ContainsFunc(keysOf(k.secrets()), s.opensWith)) {
			return nil
		}
	}
	return k.disk.Remove(mirrorKeyFile) // If a power loss undoes it, the next start repeats it.
}

func randomKey() (k sealKey) {
	rand.Read(k[:]) // never fails: the runtime ends the process instead
	return k
}
