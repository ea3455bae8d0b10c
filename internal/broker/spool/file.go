package spool

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/binary"
	"fmt"
	"io"

	"galgo/internal/storage/disk"
)

const (
	// PieceSize is the most that Next returns at once.
	PieceSize = 64 << 10
	// dirtyMax bounds the unsynced bytes of a file. They count as memory of the node, and the kernel cannot simply drop them.
	dirtyMax = 8 << 20
)

// File is one response. It is first written, and then read once. One goroutine at a time may use it.
//
// Each piece is sealed with a key that exists only in memory. So the disk never has plain text, and a client gets no corrupt bytes.
type File struct {
	spool    *Spool
	user     uint32
	reserved int64
	file     disk.File
	aead     cipher.AEAD
	buffer   []byte
	err      error // of an Append; no other follows it, which would use a nonce again

	pieces          []int // the lengths of those that are not read yet
	left            int   // their sum
	end, synced, at int64 // positions in the file
}

// Append adds all of the parts, or none. Their first byte begins a piece. After an error the earlier parts can still be read.
func (f *File) Append(parts ...[]byte) error {
	if f.err != nil {
		return f.err
	}
	count, size := len(f.pieces), disk.Size(parts)
	f.err = f.write(parts, size)
	if f.err != nil {
		f.pieces = f.pieces[:count]
		return f.err
	}
	f.left += size
	return nil
}

func (f *File) write(parts [][]byte, size int) error {
	err := f.spool.reserve(f.user, f.reserved, int64(size))
	if err != nil {
		return err
	}
	f.reserved += int64(size)
	if f.file == nil {
		err = f.open()
	}
	piece := f.buffer[:0]
	for _, part := range parts {
		for len(part) > 0 && err == nil {
			n := min(len(part), PieceSize-len(piece))
			piece, part, size = append(piece, part[:n]...), part[n:], size-n
			if len(piece) == PieceSize || size == 0 {
				piece, err = piece[:0], f.writePiece(piece)
			}
		}
	}
	return err
}

func (f *File) open() error {
	var key [32]byte
	_, err := io.ReadFull(f.spool.o.Random, key[:])
	if err != nil {
		return fmt.Errorf("make the key for a response: %w", err)
	}
	block, _ := aes.NewCipher(key[:]) // It fails only for another size.
	f.aead, err = cipher.NewGCM(block)
	if err != nil {
		return fmt.Errorf("make the key for a response: %w", err)
	}
	f.buffer = make([]byte, PieceSize+f.aead.Overhead())
	f.file, err = f.spool.create()
	return err
}

func (f *File) nonce(position int64) []byte {
	nonce := make([]byte, f.aead.NonceSize())
	binary.LittleEndian.PutUint64(nonce, uint64(position))
	return nonce
}

func (f *File) writePiece(piece []byte) error {
	sealed := f.aead.Seal(piece[:0], f.nonce(f.end), piece, nil)
	err := f.file.WriteAt(sealed, f.end)
	f.pieces, f.end = append(f.pieces, len(piece)), f.end+int64(len(sealed))
	if err == nil && f.end-f.synced >= dirtyMax {
		f.synced, err = f.end, f.file.Sync()
	}
	if err != nil {
		return fmt.Errorf("write a response to its file: %w", err)
	}
	return nil
}

// Len returns how many bytes are appended and not read.
func (f *File) Len() int { return f.left }

// Next returns the next piece, which is valid until the next call. Len must not be 0.
func (f *File) Next() ([]byte, error) {
	sealed := f.buffer[:f.pieces[0]+f.aead.Overhead()]
	n, err := f.file.ReadAt(sealed, f.at)
	if n < len(sealed) {
		return nil, f.unreadable(err)
	}
	piece, err := f.aead.Open(sealed[:0], f.nonce(f.at), sealed, nil)
	if err != nil {
		return nil, f.unreadable(err)
	}
	f.pieces, f.left, f.at = f.pieces[1:], f.left-len(piece), f.at+int64(n)
	return piece, nil
}

func (f *File) unreadable(err error) error {
	return fmt.Errorf("read a response back from its file, at byte %d: %w; check the disk of the data directory", f.at, err)
}

// Close frees the space. Further calls do nothing.
func (f *File) Close() {
	if f.file != nil {
		_ = f.file.Close() // Nothing in it is needed any more.
	}
	f.spool.release(f.user, f.reserved)
	f.file, f.reserved = nil, 0
}
