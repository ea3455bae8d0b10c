package cli

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"galgo/internal/backup/archive"
	"galgo/internal/config"
	"galgo/internal/storage/objstore/dirstore"
)

func TestColdDataIsDeletedOnlyByName(t *testing.T) {
	const lender, borrower = "0000000000000001", "0000000000000002"
	r := newBackupRig(t)
	r.write(1, "")
	r.write(2, "")
	root, _ := filepath.Abs("store")
	store, url := dirstore.New(root), " "+root
	r.must(store.Put(t.Context(), lender+"/segments/1/0-00000000000000000000-0-"+lender+lender+".map", nil))
	r.must(archive.Loan{Lender: 1, Borrower: 2}.Write(t.Context(), store))
	r.expect("backup list"+url, ExitOK, borrower+" borrows cold data from series "+lender)
	r.expect("store delete --yes --with-cold-data "+lender+url, ExitError, "galgo store release "+borrower)
	r.expect("store delete --yes "+borrower+url, ExitError, "add --with-cold-data")
	r.expect("store release --yes 0000000000000000"+url, ExitUsage, "is not a series")
	r.expect("store release --yes "+lender+url, ExitError, "borrows nothing")
	r.expect("store release "+borrower+url, ExitUsage, "add --yes")
	r.expect("store release --yes "+borrower+url, ExitOK)
	r.expect("store delete --yes "+lender+url, ExitError, "add --with-cold-data")
	r.expect("store delete --yes --with-cold-data "+lender+url, ExitOK)
	if left, _ := store.List(t.Context(), lender+"/segments"); len(left) > 0 {
		t.Errorf("%v are left", left)
	}
}

func TestANewSeriesLeavesColdDataOnlyByName(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	s := startWithStore(t, store, func(c *config.Config) { c.Backup.Interval = time.Hour })
	s.all("stream create shop", "topic create shop.orders --set local_retention=7d", "backup create")
	s.expect("store init", ExitError, "--with-cold-data")
	s.all("store init --with-cold-data")
	markers, _ := filepath.Glob(filepath.Join(store, "*", "STORE"))
	for _, marker := range markers {
		if err := os.Remove(marker); err != nil {
			t.Fatal(err)
		}
	}
	s.expect("store init --with-cold-data", ExitError, "--cold-data-lost")
	s.all("store init --cold-data-lost", "backup list file://"+store)
	if _, err := os.Stat(filepath.Join(store, "MOUNTED")); err != nil {
		t.Error(err)
	}
}
