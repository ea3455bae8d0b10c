package memdisk_test

import (
	"testing"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/disktest"
	"galgo/internal/storage/disk/memdisk"
)

func TestConformance(t *testing.T) {
	disktest.Run(t, func(t *testing.T) disk.Disk { return memdisk.New(memdisk.Options{}) })
}
