package disk

// Device returns d for readers that want to know what the device has. Files that it opens read past the cache of
// the system and leave that as it is, where the filesystem can. They must not be written.
func Device(d Disk) Disk { return deviceDisk{d} }

type deviceDisk struct{ Disk }

func (d deviceDisk) Open(name string) (File, error) {
	f, err := d.Disk.Open(name)
	if err != nil {
		return nil, err
	}
	return uncached(f), nil
}

func uncached(f File) File {
	if u, ok := f.(interface{ Uncached() File }); ok {
		return u.Uncached()
	}
	return f
}
