package transport

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"log/slog"
	"os"
	"slices"
	"sync"
	"time"
)

const (
	// checkInterval is the minimum time between two checks of the files.
	checkInterval = time.Second
	// expirySoon is how long before a certificate expires the warnings begin.
	expirySoon = 14 * 24 * time.Hour
	// warnInterval is how often that warning is repeated.
	warnInterval = 24 * time.Hour
)

// readFunc reads a value from its files, and returns the certificates in it: at least one.
type readFunc[T any] func() (T, []*x509.Certificate, error)

// reloadable is a value that is loaded from certificate files and reloaded when they change.
// Without files it is constant.
type reloadable[T any] struct {
	what    string // names the value in log lines
	setting string
	log     *slog.Logger
	files   []string // the first file contains the certificates
	read    readFunc[T]

	mu           sync.Mutex
	current      T
	certificates []*x509.Certificate // those in current, sorted by expiry
	seen         []os.FileInfo       // the files at the last load attempt; nil for a missing file
	unusable     bool                // the last load attempt failed
	checked      time.Time
	warned       time.Time
}

// watch sets the files and loads them for the first time.
func (f *reloadable[T]) watch(read readFunc[T], files ...string) error {
	f.read, f.files = read, files
	f.seen, f.checked = f.versions(), time.Now()
	if err := f.load(); err != nil {
		return err
	}
	f.warnIfExpiring()
	return nil
}

// Current returns the value for a new handshake.
func (f *reloadable[T]) Current() T {
	f.Check()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.current
}

// Check reloads changed files and warns about a certificate that expires soon. The server calls it
// periodically, because months may pass without a handshake.
func (f *reloadable[T]) Check() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.files) == 0 || time.Since(f.checked) < checkInterval {
		return
	}
	f.checked = time.Now()
	f.refresh()
	f.warnIfExpiring()
}

// refresh reloads changed files. It also retries unusable files, because chown or chmod can fix
// them without changing their size or time, but it logs the error only once per change.
func (f *reloadable[T]) refresh() {
	seen := f.versions() // before the read, so that the next check notices a concurrent change
	changed := !slices.EqualFunc(seen, f.seen, sameVersion)
	if !changed && !f.unusable || slices.ContainsFunc(seen, isPipe) {
		return
	}
	err := f.load()
	f.seen, f.unusable = seen, err != nil
	if err != nil && changed {
		f.log.Error("the new "+f.what+" is unusable; the previous one stays in use until you correct the files", "setting", f.setting, "err", err)
	}
}

func (f *reloadable[T]) versions() []os.FileInfo {
	versions := make([]os.FileInfo, len(f.files))
	for i, name := range f.files {
		versions[i], _ = os.Stat(name) // reading the file reports the error
	}
	return versions
}

// isPipe reports whether a file can be read only once: a second read would wait for a writer.
func isPipe(info os.FileInfo) bool { return info != nil && info.Mode()&os.ModeNamedPipe != 0 }

func sameVersion(a, b os.FileInfo) bool {
	if a == nil || b == nil {
		return a == b
	}
	return os.SameFile(a, b) && a.ModTime().Equal(b.ModTime()) && a.Size() == b.Size()
}

func (f *reloadable[T]) load() error {
	value, certificates, err := f.read()
	if err != nil {
		return err
	}
	slices.SortFunc(certificates, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	f.current, f.certificates, f.warned = value, certificates, time.Time{}
	f.log.Info(f.what+" in use", certificateAttrs(f.setting, f.files[0], f.nextToExpire())...)
	return nil
}

// nextToExpire returns the certificate that expires next, or the last one if all have expired. An
// expired CA certificate often stays in the file next to its successor.
func (f *reloadable[T]) nextToExpire() *x509.Certificate {
	for _, c := range f.certificates {
		if time.Now().Before(c.NotAfter) {
			return c
		}
	}
	return f.certificates[len(f.certificates)-1]
}

// Expiry returns when the next certificate in the files expires, or the zero time if there are no
// files.
func (f *reloadable[T]) Expiry() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.certificates) == 0 {
		return time.Time{}
	}
	return f.nextToExpire().NotAfter
}

func (f *reloadable[T]) warnIfExpiring() {
	c := f.nextToExpire()
	if time.Until(c.NotAfter) >= expirySoon || time.Since(f.warned) < warnInterval {
		return
	}
	f.warned = time.Now()
	f.log.Warn("the "+f.what+" expires soon or has expired; renew it, or new connections will be refused", certificateAttrs(f.setting, f.files[0], c)...)
}

func certificateAttrs(setting, file string, c *x509.Certificate) []any {
	sum := sha256.Sum256(c.Raw)
	return []any{"setting", setting, "file", file, "subject", c.Subject.String(),
		"not_after", c.NotAfter.UTC().Format(time.RFC3339), "sha256", hex.EncodeToString(sum[:])}
}
