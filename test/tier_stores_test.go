//go:build linux

package test

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"galgo/internal/storage/objstore/storetest"
)

// scheduled returns the environment of a node with the default schedule of backups, which the cold tier needs.
func (s testStore) scheduled(env ...string) []string {
	return append(append(env, s.env...), "GALGO_STORE_URL="+s.url)
}

// losableStore is a store with outages.
type losableStore struct {
	testStore
	setAway func(bool)
}

// losableDirectory goes away as a mount does: an empty directory is left, and what is written there is lost.
func losableDirectory(t testing.TB) losableStore {
	mounted, link := t.TempDir(), filepath.Join(t.TempDir(), "store")
	s := losableStore{testStore{url: "file://" + link}, func(away bool) {
		target := mounted
		if away {
			target = t.TempDir()
		}
		check(t, os.Symlink(target, link+".new"))
		check(t, os.Rename(link+".new", link))
	}}
	s.setAway(false)
	return s
}

func losableSeaweedFS(t testing.TB) losableStore {
	link := newStoreLink(t, storetest.SeaweedFS(t))
	return losableStore{s3Store(link.Endpoint), link.broken.Store}
}

// storeLink is the network to an S3 server. The kernel passes the responses on, so that they cost little CPU time.
type storeLink struct {
	storetest.Server
	broken atomic.Bool
	delay  atomic.Int64                 // of each request, in ns
	speed  atomic.Pointer[rate.Limiter] // in bytes, for the responses of all new connections together
}

func newStoreLink(t testing.TB, to storetest.Server) *storeLink {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	t.Cleanup(func() { listener.Close() })
	l := &storeLink{Server: storetest.Server{Endpoint: "http://" + listener.Addr().String()}}
	go func() {
		for {
			near, err := listener.Accept()
			if err != nil {
				return
			}
			go l.forward(near, strings.TrimPrefix(to.Endpoint, "http://"))
		}
	}()
	return l
}

// A client waits for each response, so a request begins a read.
var requestLine = regexp.MustCompile(`^(GET|HEAD|PUT|POST|DELETE) /`)

func (l *storeLink) forward(near net.Conn, address string) {
	defer near.Close()
	far, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer far.Close()
	go func() {
		l.copyResponses(near, far)
		near.Close()
	}()
	for b := make([]byte, 256<<10); ; {
		n, err := near.Read(b)
		if err != nil || l.broken.Load() {
			return
		}
		if requestLine.Match(b[:min(n, 10)]) {
			time.Sleep(time.Duration(l.delay.Load()))
		}
		if _, err := far.Write(b[:n]); err != nil {
			return
		}
	}
}

const linkChunk = 256 << 10

func (l *storeLink) copyResponses(to, from net.Conn) {
	speed := l.speed.Load()
	if speed == nil {
		io.Copy(to, from)
		return
	}
	for {
		if _, err := io.CopyN(to, from, linkChunk); err != nil {
			return
		}
		time.Sleep(speed.ReserveN(time.Now(), linkChunk).Delay())
	}
}
