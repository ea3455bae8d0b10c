package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"io/fs"
	"time"
)

// makeArchive makes an archive with the layout of /usr/local. It lists no directories, so that
// unpacking it in /usr/local neither changes the modes of existing directories nor replaces links
// to them.
func makeArchive(t target, c contents) ([]byte, error) {
	archive, err := tarOf(t.time, c.below(t.name(),
		regular(noticesPath, c.notices), regular(zshPath, c.zsh), regular("share/galgo/galgo.service", c.unit)))
	return gzipped(archive), err
}

func tarOf(modified time.Time, files []file) ([]byte, error) {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, f := range files {
		h := tar.Header{Name: f.path, Mode: int64(f.mode.Perm()), Uid: f.owner, Gid: f.owner, Size: int64(len(f.data)), ModTime: modified}
		if f.mode.IsDir() {
			h.Typeflag, h.Name = tar.TypeDir, f.path+"/"
		}
		if f.mode&fs.ModeSticky != 0 {
			h.Mode |= 0o1000
		}
		if err := w.WriteHeader(&h); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return b.Bytes(), err
}

// gzipped compresses at the level that Debian asks of manual pages. Writing to memory cannot fail.
func gzipped(data []byte) []byte {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestCompression)
	_, _ = w.Write(data)
	_ = w.Close()
	return b.Bytes()
}
