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
	// checkInterval is the least time between two checks of the files.
	checkInterval = time.Second
	// expirySoon is how long before its end a certificate is warned of.
	expirySoon = 14 * 24 * time.Hour
	// warnInterval is how often that warning is repeated.
	warnInterval = 24 * time.Hour
)

// readFunc reads a value from its files, and returns the certificates in it: at least one.
type readFunc[T any] func() (T, []*x509.Certificate, error)

// followed is a value that is read from files of certificates, and read again when they change.
// Without files it stays as it is.
type followed[T any] struct {
	what    string // its name in the log
	setting string
	log     *slog.Logger
	files   []string // the first has the certificates
	read    readFunc[T]

	mu           sync.Mutex
	current      T
	certificates []*x509.Certificate // of current, the one that ends first before the others
	seen         []os.FileInfo       // of the files when they were tried last; nil for a missing one
	unusable     bool                // that attempt failed
	checked      time.Time
	warned       time.Time
}

// follow reads the files for the first time.
func (f *followed[T]) follow(read readFunc[T], files ...string) error {
	f.read, f.files = read, files
	f.seen, f.checked = f.versions(), time.Now()
	if err := f.load(); err != nil {
		return err
	}
	f.warnOfEnd()
	return nil
}

// Current returns the value for a new handshake.
func (f *followed[T]) Current() T {
	f.Check()
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.current
}

// Check reads the files if they have changed, and warns of a certificate that ends soon. A server
// calls it from time to time, as it may have no handshake for months.
func (f *followed[T]) Check() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.files) == 0 || time.Since(f.checked) < checkInterval {
		return
	}
	f.checked = time.Now()
	f.refresh()
	f.warnOfEnd()
}

// refresh loads files that have changed. It also tries unusable ones again, as a change of their
// owner or mode may mend them, but logs the error once for each change.
func (f *followed[T]) refresh() {
	seen := f.versions() // before they are read, so that a change meanwhile is noticed later
	changed := !slices.EqualFunc(seen, f.seen, sameVersion)
	if !changed && !f.unusable || slices.ContainsFunc(seen, isPipe) {
		return
	}
	err := f.load()
	f.seen, f.unusable = seen, err != nil
	if err != nil && changed {
		f.log.Error("the new "+f.what+" cannot be used; the one before stays in use", "setting", f.setting, "err", err)
	}
}

func (f *followed[T]) versions() []os.FileInfo {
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

func (f *followed[T]) load() error {
	value, certificates, err := f.read()
	if err != nil {
		return err
	}
	slices.SortFunc(certificates, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
	f.current, f.certificates, f.warned = value, certificates, time.Time{}
	f.log.Info(f.what+" in use", certificateAttrs(f.setting, f.files[0], f.nextToEnd())...)
	return nil
}

// nextToEnd returns the certificate that ends next, or the last one if all have ended. An authority
// that has ended often stays in the file beside its successor.
func (f *followed[T]) nextToEnd() *x509.Certificate {
	for _, c := range f.certificates {
		if time.Now().Before(c.NotAfter) {
			return c
		}
	}
	return f.certificates[len(f.certificates)-1]
}

// Expiry is when the next certificate of the files ends; the zero time without files.
func (f *followed[T]) Expiry() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.certificates) == 0 {
		return time.Time{}
	}
	return f.nextToEnd().NotAfter
}

func (f *followed[T]) warnOfEnd() {
	c := f.nextToEnd()
	if time.Until(c.NotAfter) >= expirySoon || time.Since(f.warned) < warnInterval {
		return
	}
	f.warned = time.Now()
	f.log.Warn("the "+f.what+" ends soon or has ended; renew it, or new connections will be refused", certificateAttrs(f.setting, f.files[0], c)...)
}

func certificateAttrs(setting, file string, c *x509.Certificate) []any {
	sum := sha256.Sum256(c.Raw)
	return []any{"setting", setting, "file", file, "subject", c.Subject.String(),
		"not_after", c.NotAfter.UTC().Format(time.RFC3339), "sha256", hex.EncodeToString(sum[:])}
}
