package disk

import (
	"fmt"
	"io"
)

// ReadFile returns the bytes of a small file. It refuses one of more than sizeMax bytes.
func ReadFile(d Disk, name string, sizeMax int) ([]byte, error) {
	f, err := d.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b, err := io.ReadAll(io.NewSectionReader(f, 0, int64(sizeMax)+1))
	if err != nil {
		return nil, err
	}
	if len(b) > sizeMax {
		return nil, fmt.Errorf("%s has more than %d bytes", name, sizeMax)
	}
	return b, nil
}
