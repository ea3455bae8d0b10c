package config

import (
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strings"
	"sync"

	"galgo/internal/storage/layout"
)

const dataPathKey = "system.path"

var (
	pathVariable = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`\$(?:[A-Za-z_]\w*|\{[^}]*\}?)`)
	})
	trailingComment = regexp.MustCompile(`\s#`)
	windowsVariable = regexp.MustCompile(`^%\w+%`)
)

// ResolvePath expands a path that no shell has expanded: it trims spaces, and replaces ~, ~user,
// $NAME and ${NAME}. If a file or directory exists under the literal name, that name wins.
func ResolvePath(typed string, getenv func(string) string) (string, error) {
	if typed == "" || exists(typed) {
		return typed, nil
	}
	return expandPath(typed, getenv)
}

func expandPath(typed string, getenv func(string) string) (string, error) {
	path := strings.TrimSpace(typed)
	switch {
	case path == "":
		return "", errors.New("want a path, not only blanks")
	case strings.IndexAny(path, "\"'`“”„‘’") == 0:
		return "", errors.New("want a path without a quote before it")
	case strings.HasPrefix(path, "file://"):
		return "", errors.New("want a path, not a URL")
	case windowsVariable.MatchString(path):
		return "", errors.New("want $NAME for a variable, or ~ for the home directory")
	}
	home := ""
	if strings.HasPrefix(path, "~") {
		name, _, _ := strings.Cut(path[1:], "/")
		var err error
		if home, err = homeOf(name, getenv); err != nil {
			return "", err
		}
		path = path[1+len(name):]
	}
	var unset error
	path = pathVariable().ReplaceAllStringFunc(path, func(reference string) string {
		name := strings.Trim(reference, "${}")
		value := getenv(name)
		if value == "" {
			unset = fmt.Errorf("the variable in %s is not set; set it, or write the path in full", reference)
		}
		return value
	})
	return home + path, unset
}

// homeOf returns the home directory of a user; of the process if name is empty.
func homeOf(name string, getenv func(string) string) (string, error) {
	if name == "" && getenv("HOME") != "" {
		return getenv("HOME"), nil
	}
	find := user.Current
	if name != "" {
		find = func() (*user.User, error) { return user.Lookup(name) }
	}
	u, err := find()
	if err != nil || u.HomeDir == "" {
		return "", fmt.Errorf("no home directory is known for the user of ~%s; write the path in full, or ./~%[1]s for a directory of that name", name)
	}
	return u.HomeDir, nil
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func holdsData(dir string) bool {
	return exists(filepath.Join(dir, layout.Identity)) || exists(filepath.Join(dir, layout.Metadata))
}

// isPath reports whether the value of a key names a file or a directory.
func (k *key) isPath() bool {
	return k.class == active && (leaf(k.name) == "path" || strings.HasSuffix(k.name, "_file"))
}

// resolveNamed resolves the path of a file with settings. It returns "" after an error.
func (l *loader) resolveNamed(what, typed string) string {
	path, err := ResolvePath(typed, l.getenv)
	if err != nil {
		l.fail(ErrInvalid, what, typed, "", err.Error())
		return ""
	}
	return path
}

// resolvePaths expands all paths in the configuration.
func (l *loader) resolvePaths() {
	for i := range keys {
		k := &keys[i]
		if !k.isPath() || l.sources.Of(k.name).Layer == LayerDefault { // see LoadInput.Dir
			continue
		}
		path, resolve := k.at(&l.cfg).(*string), ResolvePath
		if k.name == dataPathKey {
			resolve = l.resolveDataPath
		}
		resolved, err := resolve(*path, l.getenv)
		if err == nil && trailingComment.MatchString(resolved) && !exists(resolved) {
			err = errors.New("want a path without a trailing comment; put the comment on its own line")
		}
		if err != nil {
			l.fail(ErrInvalid, k.name, *path, l.whereOf(k.name), err.Error())
			resolved = k.def // so that validation does not report it again
		}
		*path = resolved
	}
}

// resolveDataPath expands the path of the data directory, but never moves a server away from its
// existing data. Earlier releases used the path literally, and ignored IGGY_PATH.
func (l *loader) resolveDataPath(typed string, getenv func(string) string) (string, error) {
	if typed == "" {
		return "", nil
	}
	meant, err := expandPath(typed, getenv)
	if meant != typed && holdsData(typed) {
		literal := typed
		if !filepath.IsAbs(typed) && !strings.HasPrefix(typed, "./") {
			literal = "./" + typed
		}
		if err != nil {
			meant = "a directory with a plain name"
		} else if holdsData(meant) {
			return "", fmt.Errorf("both %q and %q hold data; move away the one that is not wanted", literal, meant)
		}
		l.warn(dataPathKey, fmt.Sprintf(": the data are in %q, which is used; stop the server and move them to %s", literal, meant))
		return literal, nil
	}
	if former := l.formerDataPath; err == nil && former != "" && holdsData(former) && !holdsData(meant) {
		return "", fmt.Errorf("this directory has no data, but %q has: earlier releases ignored the variable and stored the data there; move the data, or unset the variable", former)
	}
	if err == nil && l.cfg.Fresh && meant != typed && holdsOtherFiles(meant, getenv) {
		return "", fmt.Errorf("--fresh would delete everything in %q, which is not a data directory; name a dedicated directory", meant)
	}
	return meant, err
}

// holdsOtherFiles reports whether dir is the home directory, or has files and no data.
func holdsOtherFiles(dir string, getenv func(string) string) bool {
	home, _ := homeOf("", getenv)
	entries, _ := os.ReadDir(dir) // an unreadable directory cannot be emptied either
	return filepath.Clean(dir) == filepath.Clean(home) || len(entries) > 0 && !holdsData(dir)
}
