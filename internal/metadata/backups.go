package metadata

import (
	"cmp"
	"slices"

	"galgo"
	"galgo/internal/metadata/schema"
)

// Limits of the records of backups.
const (
	// BackupsPinnedMax limits the pinned backups.
	BackupsPinnedMax = 1000
	// BackupsKeptMax limits each of Expiry.KeepLast and Expiry.KeepDaily.
	BackupsKeptMax = 10_000
	// BackupReasonMax limits the text of a failure, in bytes.
	BackupReasonMax = 2000

	backupAttemptsRemembered = 16
	microsPerDay             = 24 * 60 * 60 * 1e6
)

// Backups is what the cluster knows about its backups. It, and not the store, decides which objects are needed. Times
// are in µs since the Unix epoch.
type Backups struct {
	// Series names the directory of this cluster in the store. It is 0 before the first attempt. Until Created is set,
	// every attempt chooses a new one, so that no two attempts ever write the same marker and key.
	Series  uint64
	Created bool

	// Requested is set from a request until the next attempt begins.
	Requested bool
	// Last and Token identify the latest attempt. A backup has the number of the attempt that made it.
	Last, Token uint64
	// Attempts are the latest attempts that have claimed the series, oldest first. Only those have written to it. Each
	// may be followed by the signatures of nodes that upload segments, which have its number and ascending tokens.
	Attempts []BackupAttempt
	// Running is set while attempt Last is under way. Started is when it began, and Done of Total bytes are uploaded.
	Running              bool
	Started, Done, Total uint64

	// Base is the index whose objects the next attempt may take over: that of the newest backup, or a later one of an
	// unfinished attempt. It is zero if there is none.
	Base BackupObject
	// Kept lists the backups that have not expired, oldest first.
	Kept []Backup

	// Failure is that of the latest attempt which failed or made a partial backup, and is zero again after a complete
	// backup. Failures counts all.
	Failure  BackupFailure
	Failures uint64
}

// BackupAttempt identifies an attempt. A copy of the cluster issues the same numbers, but other tokens.
type BackupAttempt struct{ Number, Token uint64 }

// Compare gives the order of Backups.Attempts.
func (a BackupAttempt) Compare(b BackupAttempt) int {
	return cmp.Or(cmp.Compare(a.Number, b.Number), cmp.Compare(a.Token, b.Token))
}

// HasForgotten reports whether an attempt or a signature is too old for Attempts to tell whether it is the cluster's.
func (b Backups) HasForgotten(a BackupAttempt) bool {
	if len(b.Attempts) == backupAttemptsRemembered {
		return a.Compare(b.Attempts[0]) < 0
	}
	return len(b.Attempts) > 0 && a.Number < b.Attempts[0].Number
}

// BackupObject names an object by the attempt that wrote it and a random number.
type BackupObject struct{ Number, Random uint64 }

// Backup describes a backup.
type Backup struct {
	Index    BackupObject // its Number is that of the backup
	Time     uint64       // of its instant
	Bytes    uint64       // of all its messages
	Uploaded uint64       // by its own attempt
	Pinned   bool
	Partial  bool // It lacks messages in some partitions.
}

// Number returns the number of the backup in its series.
func (b Backup) Number() uint64 { return b.Index.Number }

// BackupFailure says why an attempt failed.
type BackupFailure struct {
	Number, Time uint64
	Reason       string
}

// Expiry says which backups are kept besides the pinned ones and the newest complete one. It counts, so a wrong clock cannot expire them all.
type Expiry struct {
	KeepLast  uint32 // the newest; at least one is kept
	KeepDaily uint32 // the newest of each of the last days, in UTC, that have a backup
	// Interval is that of the schedule in µs, or 0. The oldest backup of each of the last KeepLast intervals that have one
	// is kept too, so that many requests cannot expire the recent past.
	Interval uint64
}

// Backups returns the records of the backups. Its slices must not be changed.
func (v *View) Backups() Backups { return v.s.backups }

// Newest returns the newest complete backup, or false if there is none.
func (b Backups) Newest() (Backup, bool) {
	for _, k := range slices.Backward(b.Kept) {
		if !k.Partial {
			return k, true
		}
	}
	return Backup{}, false
}

// Find returns the position in Kept of the backup with a number.
func (b Backups) Find(number uint64) (int, bool) {
	return slices.BinarySearchFunc(b.Kept, number, func(k Backup, n uint64) int { return cmp.Compare(k.Number(), n) })
}

func (b *Backups) used() bool { return b.Last > 0 || b.Requested }

func (m *Machine) onBackup(in *Input) Output {
	var inUse []uint64
	if r := &m.s.restore.last; r.Running() && r.Series == m.s.backups.Series {
		inUse = []uint64{r.Backup, r.Earlier}
	}
	code := m.s.backups.apply(decoded(in, DecodeBackupOp), in.Timestamp, inUse...)
	if code != galgo.CodeOK {
		return Output{Body: schema.AppendResultError(nil, code)}
	}
	return Output{Body: schema.AppendResultOK(nil)}
}

// apply replaces the slices that it changes, because views share them. The backups with the numbers inUse do not expire.
func (b *Backups) apply(o BackupOp, now uint64, inUse ...uint64) galgo.Code {
	switch o.Step {
	case BackupRequest:
		b.Requested = true
	case BackupInit:
		if o.Series != b.Series {
			return CodeBackupOutdated
		}
		*b = Backups{Last: b.Last, Failures: b.Failures, Requested: true}
	case BackupPin, BackupUnpin:
		return b.pin(o.Number, o.Step == BackupPin)
	case BackupSign:
		if _, repeated := b.Signature(o.Token); repeated && o.Series == b.Series {
			break
		}
		if n := len(b.Attempts); o.Series != b.Series || n == 0 || !b.addOwner(b.Attempts[n-1].signed(o.Token)) {
			return CodeBackupOutdated
		}
	case BackupBegin:
		if o.Number != b.Last+1 {
			return CodeBackupOutdated
		}
		b.begin(o, now)
	default:
		if !b.Running || o.Number != b.Last {
			return CodeBackupOutdated
		}
		b.advance(o, now, inUse)
	}
	return galgo.CodeOK
}

func (b *Backups) begin(o BackupOp, now uint64) {
	if !b.Created {
		b.Series = o.Series
	}
	b.Last, b.Token, b.Requested, b.Running, b.Started, b.Done, b.Total = o.Number, o.Token, false, true, now, 0, 0
}

// signed raises the token by 32 random bits. If that overflows, the node has to wait for the next attempt.
func (a BackupAttempt) signed(token uint64) BackupAttempt {
	return BackupAttempt{a.Number, a.Token + 1 + uint64(uint32(token))}
}

// Signature returns what the BackupSign with a token has added to Attempts.
func (b Backups) Signature(token uint64) (BackupAttempt, bool) {
	for i := len(b.Attempts) - 1; i > 0; i-- {
		if b.Attempts[i] == b.Attempts[i-1].signed(token) {
			return b.Attempts[i], true
		}
	}
	return BackupAttempt{}, false
}

// addOwner appends to Attempts, unless that has this owner or a later one.
func (b *Backups) addOwner(a BackupAttempt) bool {
	n := len(b.Attempts)
	if n > 0 && a.Compare(b.Attempts[n-1]) <= 0 {
		return false
	}
	b.Created, b.Attempts = true, append(slices.Clone(b.Attempts[max(0, n-backupAttemptsRemembered+1):]), a)
	return true
}

// advance applies a step of the running attempt.
func (b *Backups) advance(o BackupOp, now uint64, inUse []uint64) {
	index := BackupObject{o.Number, o.Index}
	switch o.Step {
	case BackupClaim:
		b.addOwner(BackupAttempt{b.Last, b.Token})
	case BackupProgress:
		b.Done, b.Total = o.Done, o.Total
	case BackupSave:
		b.Base = index
	case BackupFinish:
		made := Backup{Index: index, Time: o.Time, Bytes: o.Total, Uploaded: o.Done, Partial: o.Reason != ""}
		b.Running, b.Base, b.Failure, b.Kept = false, index, BackupFailure{}, append(slices.Clone(b.Kept), made)
		if b.expire(o.Expiry, inUse); made.Partial {
			b.fail(o, now)
		}
	case BackupFail:
		// No backup is added, so this expires only what a changed setting or an unpin has given up. That is the way out of a
		// full store.
		if b.fail(o, now); o.Expiry.KeepLast > 0 {
			b.expire(o.Expiry, inUse)
		}
	}
}

func (b *Backups) expire(e Expiry, inUse []uint64) {
	complete, _ := b.Newest()
	b.Kept = e.apply(b.Kept, append(inUse, complete.Number())...)
}

func (b *Backups) fail(o BackupOp, now uint64) {
	b.Running, b.Failure = false, BackupFailure{o.Number, now, o.Reason}
	b.Failures++
}

func (b *Backups) pin(number uint64, pinned bool) galgo.Code {
	i, ok := b.Find(number)
	if !ok {
		return galgo.CodeResourceNotFound
	}
	kept, count := slices.Clone(b.Kept), 0
	kept[i].Pinned = pinned
	for _, k := range kept {
		if k.Pinned {
			count++
		}
	}
	if count > BackupsPinnedMax {
		return CodeBackupsPinnedMax
	}
	b.Kept = kept
	return galgo.CodeOK
}

// apply returns the backups that do not expire.
func (e Expiry) apply(all []Backup, inUse ...uint64) (kept []Backup) {
	var days, intervals uint32
	for i, b := range slices.Backward(all) {
		endsDay := i == len(all)-1 || b.Time/microsPerDay != all[i+1].Time/microsPerDay
		if endsDay {
			days++
		}
		startsInterval := e.Interval > 0 && (i == 0 || b.Time/e.Interval != all[i-1].Time/e.Interval)
		if startsInterval {
			intervals++
		}
		recent := len(all)-i <= int(max(e.KeepLast, 1)) || startsInterval && intervals <= e.KeepLast
		if b.Pinned || slices.Contains(inUse, b.Number()) || recent || endsDay && days <= e.KeepDaily {
			kept = append(kept, b)
		}
	}
	slices.Reverse(kept)
	return kept
}
