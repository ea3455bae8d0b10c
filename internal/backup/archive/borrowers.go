package archive

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"galgo/internal/partition"
	"galgo/internal/storage/objstore"
)

// Loan is the record that the cluster or the backups of one series refer to uploads of another. No name is used twice, so a
// deletion that arrives late cannot remove a later record.
type Loan struct {
	Lender, Borrower SeriesID
	Random           uint64
}

func (l Loan) path() string { return l.Lender.path(Borrowers, Object{uint64(l.Borrower), l.Random}) }

// Write stores the record.
func (l Loan) Write(ctx context.Context, store objstore.Store) error {
	lender := &Series{store: store, id: l.Lender}
	err := lender.CheckMarker(ctx)
	if err == nil {
		err = lender.put(ctx, l.path(), nil)
	}
	if err == nil { // A directory that has lost its mount also returns what was written to it.
		err = lender.CheckMarker(ctx)
	}
	if err == nil {
		_, err = store.Get(ctx, l.path(), documentMax)
	}
	if err != nil {
		return fmt.Errorf("record series %v as a borrower of series %v: %w", l.Borrower, l.Lender, err)
	}
	return nil
}

// Ensure is Write unless the lender has any record of the borrower.
func (l Loan) Ensure(ctx context.Context, store objstore.Store) error {
	if err := l.find(ctx, store); !errors.Is(err, objstore.ErrNotFound) {
		return err
	}
	return l.Write(ctx, store)
}

// LoanAdvice tells an operator what to do about a Loan that is missing.
const LoanAdvice = "Allow the cluster to write to that directory and run galgo backup create, or save the backup with galgo backup copy"

// find returns objstore.ErrNotFound unless the lender has any record of the borrower.
func (l Loan) find(ctx context.Context, store objstore.Store) error {
	loans, err := LoansFrom(ctx, store, l.Lender)
	if err == nil && !slices.ContainsFunc(loans, func(other Loan) bool { return other.Borrower == l.Borrower }) {
		err = fmt.Errorf("%w for series %v, so the cold data that it borrows there may be deleted", objstore.ErrNotFound, l.Borrower)
	}
	return named(l.Lender.String()+"/"+string(Borrowers), err)
}

// Release removes records.
func Release(ctx context.Context, store objstore.Store, loans []Loan) error {
	for _, l := range loans {
		if err := store.Delete(ctx, l.path()); err != nil {
			return named(l.path(), err)
		}
	}
	return nil
}

// LoansFrom returns the records in a series.
func LoansFrom(ctx context.Context, store objstore.Store, lender SeriesID) (loans []Loan, _ error) {
	listed, err := ListObjects(ctx, store, lender, Borrowers)
	for _, o := range listed {
		loans = append(loans, Loan{lender, SeriesID(o.Number), o.Random})
	}
	return loans, err
}

// LoansTo returns the records of a borrower, or of all if that is 0. It passes over the series that it may not list.
func LoansTo(ctx context.Context, store objstore.Store, borrower SeriesID) (all []Loan, _ error) {
	top, err := store.List(ctx, "")
	for _, entry := range top {
		if lender, ok := ParseSeriesID(entry.Name); ok && entry.Dir && lender != borrower {
			loans, err := LoansFrom(ctx, store, lender)
			if err != nil && !errors.Is(err, objstore.ErrRefused) {
				return nil, err
			}
			all = append(all, loans...)
		}
	}
	return slices.DeleteFunc(all, func(l Loan) bool { return borrower != 0 && l.Borrower != borrower }), err
}

// ErrBorrowed means that a series has a borrower.
var ErrBorrowed = errors.New("borrows cold data")

// CheckNoBorrower returns ErrBorrowed if a series has a borrower. It lists them twice, because one listing can miss both a
// borrower that goes and one that has restored its backup just before.
func CheckNoBorrower(ctx context.Context, store objstore.Store, id SeriesID) error {
	err := confirmAbsenceIn(ctx, store, func() error { return findBorrower(ctx, store, id) })
	return unlessNotFound(err)
}

// CheckNoBorrower is the function of that name, and takes only the marker as proof of a mount.
func (s *Series) CheckNoBorrower(ctx context.Context) error {
	return unlessNotFound(s.ConfirmAbsence(ctx, func() error { return findBorrower(ctx, s.store, s.id) }))
}

func findBorrower(ctx context.Context, store objstore.Store, id SeriesID) error {
	loans, err := LoansFrom(ctx, store, id)
	switch {
	case err != nil:
		return fmt.Errorf("list the borrowers of series %v: %v", id, err)
	case len(loans) == 0:
		return objstore.ErrNotFound
	}
	return fmt.Errorf("series %v %w from series %v, until it has copied that and its earlier backups have expired; "+
		"if that cluster and its backups are no longer needed, run galgo store release %[1]v", loans[0].Borrower, ErrBorrowed, id)
}

func unlessNotFound(err error) error {
	if errors.Is(err, objstore.ErrNotFound) {
		return nil
	}
	return err
}

// Lenders returns the series that have the uploads of some segments, except own.
func Lenders(segments []*partition.SegmentInfo, own SeriesID) (lenders []SeriesID) {
	for _, s := range segments {
		if id := SeriesID(s.Upload.Series); id != own && !slices.Contains(lenders, id) {
			lenders = append(lenders, id)
		}
	}
	return lenders
}
