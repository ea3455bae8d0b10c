package issuer

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// watchInterval is how often a node checks whether the user of a trusted issuer has been
// created.
const watchInterval = time.Second

// firstUsers remembers the first user that this node has seen under the user_id of each trusted issuer. Ids of deleted
// users are given out again, and the issuer's tokens must not act as the later user. The nodes also
// tell the metadata, so that a node with a new disk knows too.
type firstUsers struct {
	log  *slog.Logger
	view func() *metadata.View // nil before Watch

	mu    sync.Mutex
	path  string // empty: the users are kept only in memory
	first []firstUser
}

type firstUser struct {
	Issuer string `json:"issuer"`
	UserID uint32 `json:"user_id"`
	Born   uint64 `json:"created_at_op"`
}

// KeepUsers loads the users of trusted issuers from a file, and stores them there from now
// on. Call it before Watch.
func (s *Set) KeepUsers(path string) error {
	u := &s.users
	u.path = path
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, &u.first)
	}
	if err != nil {
		return fmt.Errorf("cannot load the users of trusted issuers from %s: %w; check each user_id in http.jwt.trusted_issuers, and remove the file", path, err)
	}
	return nil
}

// Watch saves each issuer's user as soon as it exists, rather than at the first token, until stop is called.
// Fetches of keys end with ctx.
func (s *Set) Watch(ctx context.Context, b *broker.Broker) (stop func()) {
	context.AfterFunc(ctx, s.stop)
	byID := slices.DeleteFunc(slices.Clone(s.issuers), func(i *issuer) bool { return i.UserID == 0 })
	if len(byID) == 0 {
		return func() {}
	}
	conn := b.NewRequestConn(broker.TransportTCP, "")
	s.users.view = conn.View
	note := func() {
		for _, i := range byID {
			if actor, exists := b.ActorOf(uint32(i.UserID)); exists {
				s.users.isFirst(i.Issuer, actor)
			}
		}
	}
	note()
	b.BeforeUserDeletion(note)
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			s.users.replicate(ctx, conn)
			select {
			case <-ctx.Done():
				return
			case <-time.After(watchInterval):
				note()
			}
		}
	})
	return func() { cancel(); watching.Wait() }
}

// pinOf returns the id under which the metadata has the user of an issuer.
func pinOf(issuer string, user uint32) [16]byte {
	sum := sha256.Sum256(binary.LittleEndian.AppendUint32([]byte(issuer), user))
	return [16]byte(sum[:])
}

// replicate records the users that the metadata lacks. The next call repeats what fails.
func (u *firstUsers) replicate(ctx context.Context, conn *broker.Conn) {
	u.mu.Lock()
	all := slices.Clone(u.first)
	u.mu.Unlock()
	for _, first := range all {
		view, pin := conn.View(), pinOf(first.Issuer, first.UserID)
		if born, ok := view.PinnedUser(pin); !ok || first.Born < born {
			conn.Begin()
			conn.Auth().Record(ctx, metadata.LoginOp{Step: metadata.LoginPinIssuer, User: schema.Actor{User: first.UserID, Born: first.Born}, ID: pin})
		}
	}
}

// isFirst reports whether actor is the first user seen under its id for this issuer, and saves it to the file if it is
// new.
func (u *firstUsers) isFirst(issuer string, actor schema.Actor) bool {
	if u.view != nil {
		if born, ok := u.view().PinnedUser(pinOf(issuer, actor.User)); ok {
			return born == actor.Born
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, first := range u.first {
		if first.Issuer == issuer && first.UserID == actor.User {
			return first.Born == actor.Born
		}
	}
	u.first = append(u.first, firstUser{issuer, actor.User, actor.Born})
	if err := u.write(); err != nil {
		u.log.Warn("cannot save to disk which user a trusted issuer maps to; its tokens still work, but after a restart they could act as a new user with the same id: replace user_id with username in http.jwt.trusted_issuers", "issuer", issuer, "err", err)
	}
	return true
}

// write replaces the file, so that a crash leaves either the old or the new file.
func (u *firstUsers) write() error {
	if u.path == "" {
		return nil
	}
	dir := filepath.Dir(u.path)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(u.path+".partial", os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(json.NewEncoder(f).Encode(u.first), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), u.path); err != nil {
		return err
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
