package s3store

import (
	"context"
	"errors"
	"path"
	"strings"

	"github.com/minio/minio-go/v7"

	"galgo/internal/storage/objstore"
)

// List implements objstore.Store. It makes a request for each 1,000 entries, and twice as many if any is archived.
func (s *Store) List(ctx context.Context, dir string) ([]objstore.Entry, error) {
	entries, classes, err := s.list(ctx, dir, false)
	if err == nil && len(classes) > 0 { // Not every kind of bucket supports this, so only one with archives is asked.
		if e, c, failure := s.list(ctx, dir, true); !errors.Is(failure, objstore.ErrRefused) {
			entries, classes, err = e, c, failure
		}
	}
	if err != nil {
		return nil, err
	}
	// Some servers serve their archive classes at once, so a read of one object decides for each class.
	tiers := make(map[string]objstore.Tier)
	for i, e := range entries {
		class, suspect := classes[i]
		if _, known := tiers[class]; suspect && !known {
			switch err := s.ReadAt(ctx, path.Join(dir, e.Name), 0, make([]byte, 1)); {
			case err == nil:
				tiers[class] = objstore.Online
			case objstore.IsTemporary(err):
				return nil, err
			case errors.Is(err, objstore.ErrRefused): // Not every server uses Amazon's code for it.
				tiers[class] = objstore.Archived
			}
		}
		if suspect {
			entries[i].Tier = tiers[class]
		}
	}
	return objstore.Sorted(entries), nil
}

// list also returns the storage classes of the objects that may be unreadable, by their positions in entries.
func (s *Store) list(ctx context.Context, dir string, restoreStatus bool) (entries []objstore.Entry, classes map[int]string, err error) {
	prefix := s.key(dir)
	if prefix != "" {
		prefix += "/"
	}
	err = s.request(ctx, func() error {
		entries, classes = nil, make(map[int]string)
		// The lists of Core take no context.
		for o := range s.core.ListObjectsIter(ctx, s.bucket, minio.ListObjectsOptions{Prefix: prefix, FetchOwner: new(false), WithRestoreStatus: restoreStatus}) {
			if o.Err != nil {
				return o.Err
			}
			rest, inside := strings.CutPrefix(o.Key, prefix)
			switch name, _, nested := strings.Cut(rest, "/"); {
			case !inside || name == "": // Consoles create a folder as an object whose name ends in a slash.
			case nested:
				entries = append(entries, objstore.Entry{Name: name, Dir: true})
			case !isArchiveClass(o.StorageClass):
				entries = append(entries, objstore.Entry{Name: name, Size: o.Size})
			case o.Restore != nil && !o.Restore.OngoingRestore && !o.Restore.ExpiryTime.IsZero():
				entries = append(entries, objstore.Entry{Name: name, Size: o.Size, Tier: objstore.Restored})
			default:
				classes[len(entries)] = o.StorageClass
				entries = append(entries, objstore.Entry{Name: name, Size: o.Size})
			}
		}
		return ctx.Err() // The iterator ends early and without an error when the context ends.
	})
	return entries, classes, err
}

func isArchiveClass(class string) bool {
	class = strings.ToUpper(class)
	return class == "GLACIER" || strings.Contains(class, "ARCHIVE")
}
