package metadata

import (
	"strings"
	"unicode/utf8"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// Results of a BackupOp that has changed nothing.
const (
	// CodeBackupOutdated means that another attempt has begun, or that the series has been replaced already.
	CodeBackupOutdated = galgo.CodeStaleClient
	// CodeBackupsPinnedMax means that BackupsPinnedMax is reached.
	CodeBackupsPinnedMax = galgo.CodeInvalidCommand
)

// BackupStep is what a BackupOp does. Each comment lists the fields that the step uses.
type BackupStep uint8

// The steps. The numbers are stored.
const (
	BackupRequest  BackupStep = 1 + iota // asks for an attempt
	BackupInit                           // forgets the series Series, and asks for an attempt, which starts a new one
	BackupPin                            // Number
	BackupUnpin                          // Number
	BackupBegin                          // Number, which follows Backups.Last; Token; Series. It ends a running attempt.
	BackupClaim                          // Number: the series is in the store, and no other cluster writes to it
	BackupProgress                       // Number, Done, Total
	BackupSave                           // Number, Index: an unfinished index becomes the base
	BackupFinish                         // Number, Index, Time, Done, Total, Expiry; Reason if it is partial
	BackupFail                           // Number, Reason, Expiry
	BackupSign                           // Series, Token; from level 5. It adds a signature to Backups.Attempts.
)

// BackupOp is the body of schema.OperationBackup. Applying one again does no harm.
//
//	off  size  field
//	  0     1  version  1
//	  1     1  step
//	  2    56  number, token, series, index, time, done, total: u64 each
//	 58     8  keep_last, keep_daily: u32 each
//	 66   2+n  reason   UTF-8
//	        8  interval of the expiry, in µs; absent if it is 0
type BackupOp struct {
	Step                  BackupStep
	Number, Token, Series uint64
	Index                 uint64 // BackupObject.Random
	Time, Done, Total     uint64
	Expiry                Expiry
	Reason                string
}

// Level returns the feature level that the op needs.
func (o BackupOp) Level() schema.Level {
	if o.Step == BackupSign {
		return schema.ColdTier.Level
	}
	return schema.Backups.Level
}

// Encode returns the body. It shortens a long Reason.
func (o BackupOp) Encode() []byte {
	b := stored.AppendUint64s([]byte{stored.BodyVersion, uint8(o.Step)}, o.Number, o.Token, o.Series, o.Index, o.Time, o.Done, o.Total)
	b = appendReason(le.AppendUint32(le.AppendUint32(b, o.Expiry.KeepLast), o.Expiry.KeepDaily), o.Reason)
	if o.Expiry.Interval == 0 {
		return b
	}
	return le.AppendUint64(b, o.Expiry.Interval)
}

// DecodeBackupOp reads the body of schema.OperationBackup.
func DecodeBackupOp(body []byte) (BackupOp, error) {
	r := stored.NewReader("backup body", body)
	r.Version(stored.BodyVersion)
	o := BackupOp{BackupStep(r.Uint8()), r.Uint64(), r.Uint64(), r.Uint64(), r.Uint64(), r.Uint64(), r.Uint64(), r.Uint64(), Expiry{KeepLast: r.Uint32(), KeepDaily: r.Uint32()}, readReason(r)}
	if r.Left() > 0 {
		if o.Expiry.Interval = r.Uint64(); o.Expiry.Interval == 0 {
			r.Fail(stored.ErrCorrupt, "the interval is present, and 0")
		}
	}
	if o.Step < BackupRequest || o.Step > BackupSign {
		r.Fail(stored.ErrVersion, "step %d is unknown", o.Step)
	}
	if max(o.Expiry.KeepLast, o.Expiry.KeepDaily) > BackupsKeptMax {
		r.Fail(stored.ErrCorrupt, "%+v keeps more than %d backups", o.Expiry, BackupsKeptMax)
	}
	return o, r.End()
}

// appendReason appends the text of an error, which may quote any bytes and have any length.
func appendReason(b []byte, text string) []byte {
	text = strings.ToValidUTF8(text[:min(len(text), BackupReasonMax)], "")
	return append(le.AppendUint16(b, uint16(len(text))), text...)
}

func readReason(r *stored.Reader) string {
	b := r.Bytes(uint64(r.Uint16()))
	if len(b) > BackupReasonMax || !utf8.Valid(b) {
		r.Fail(stored.ErrCorrupt, "a reason of %d bytes is too long, or is not UTF-8", len(b))
	}
	return string(b)
}

const backupPinned, backupPartial = 1, 2

// appendBackups appends
//
//	size  field
//	   3  created, requested, running: 0 or 1 each
//	  88  series, last, token, started, done, total, base number and random, failures, failure number and time: u64 each
//	 2+n  reason
//	   4  attempts  count; each: number, token
//	   4  kept      count; each: number, random, time, bytes, uploaded, and a byte with 1 for pinned and 2 for partial
func (s *state) appendBackups(b []byte) []byte {
	k := &s.backups
	b = stored.AppendBool(stored.AppendBool(stored.AppendBool(b, k.Created), k.Requested), k.Running)
	b = stored.AppendUint64s(b, k.Series, k.Last, k.Token, k.Started, k.Done, k.Total, k.Base.Number, k.Base.Random, k.Failures, k.Failure.Number, k.Failure.Time)
	b = le.AppendUint32(appendReason(b, k.Failure.Reason), uint32(len(k.Attempts)))
	for _, a := range k.Attempts {
		b = stored.AppendUint64s(b, a.Number, a.Token)
	}
	b = le.AppendUint32(b, uint32(len(k.Kept)))
	for _, one := range k.Kept {
		b = stored.AppendBool(stored.AppendUint64s(b, one.Index.Number, one.Index.Random, one.Time, one.Bytes, one.Uploaded), one.Pinned)
		if one.Partial {
			b[len(b)-1] |= backupPartial
		}
	}
	return b
}

func (s *state) decodeBackups(r *stored.Reader) {
	k := &s.backups
	k.Created, k.Requested, k.Running = r.Bool(), r.Bool(), r.Bool()
	k.Series, k.Last, k.Token, k.Started, k.Done, k.Total = r.Uint64(), r.Uint64(), r.Uint64(), r.Uint64(), r.Uint64(), r.Uint64()
	k.Base, k.Failures, k.Failure = BackupObject{r.Uint64(), r.Uint64()}, r.Uint64(), BackupFailure{r.Uint64(), r.Uint64(), readReason(r)}
	for range r.Count(backupAttemptsRemembered, 2*8) {
		k.Attempts = append(k.Attempts, BackupAttempt{r.Uint64(), r.Uint64()})
	}
	var before uint64
	for range r.Count(3*BackupsKeptMax+2*BackupsPinnedMax, 5*8+1) {
		one := Backup{Index: BackupObject{r.Uint64(), r.Uint64()}, Time: r.Uint64(), Bytes: r.Uint64(), Uploaded: r.Uint64()}
		flags := r.Uint8()
		if one.Pinned, one.Partial = flags&backupPinned != 0, flags&backupPartial != 0; flags > backupPinned|backupPartial {
			r.Fail(stored.ErrCorrupt, "backup %d has the flags %#x", one.Number(), flags)
		}
		if one.Number() <= before || one.Number() > k.Last {
			r.Fail(stored.ErrCorrupt, "backup %d follows backup %d, and the last attempt is %d", one.Number(), before, k.Last)
		}
		k.Kept, before = append(k.Kept, one), one.Number()
	}
}
