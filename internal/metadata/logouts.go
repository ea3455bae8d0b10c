package metadata

import (
	"encoding/binary"

	"galgo/internal/metadata/cow"
)

// LogoutsMax limits the logouts of one user that the state remembers.
const LogoutsMax = 1 << 15

// LoginID identifies a login whose signed tokens the client keeps, so that the state knows of it only after its logout.
type LoginID [16]byte

type logout struct {
	id        LoginID
	op        uint64
	expiresAt uint64 // µs; by then all tokens of the login have expired
}

// logoutAccount sums up the logouts of a user.
type logoutAccount struct {
	count int
	// floor is the op of the last logout that was forgotten. All tokens from before it are refused, so forgetting never
	// revives one, whatever the clocks and the settings say.
	floor uint64
}

// logoutTable holds the logouts by user. A user who exceeds LogoutsMax ends only its own logins.
type logoutTable struct {
	accounts cow.Map[uint32, logoutAccount]
	byAge    cow.Map[string, logout]
	ids      cow.Map[string, bool]
}

const logoutAccountSize, logoutSize = 4 + 8 + 4, 16 + 8 + 8

func newLogoutTable() logoutTable {
	return logoutTable{cow.New[uint32, logoutAccount](), cow.New[string, logout](), cow.New[string, bool]()}
}

func (lt *logoutTable) copied() logoutTable {
	return logoutTable{cow.Clone(lt.accounts), cow.Clone(lt.byAge), cow.Clone(lt.ids)}
}

func (lt *logoutTable) size() int {
	return logoutAccountSize*cow.Len(lt.accounts) + logoutSize*cow.Len(lt.byAge)
}

func logoutKey(user uint32, op uint64) string {
	return string(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, user), op))
}

func (id LoginID) key(user uint32) string { return string(le.AppendUint32(id[:], user)) }

// add ignores a repeated logout.
func (lt *logoutTable) add(user uint32, l logout) {
	if cow.Insert(&lt.ids, l.id.key(user), true) {
		account, _ := cow.Get(lt.accounts, user)
		account.count++
		cow.Set(&lt.accounts, user, account)
		cow.Set(&lt.byAge, logoutKey(user, l.op), l)
	}
}

// trim forgets the oldest logouts of a user, while they have expired or more than most are left.
func (lt *logoutTable) trim(user uint32, most int, now uint64) {
	account, _ := cow.Get(lt.accounts, user)
	var forgotten []logout
	for l := range cow.Values(lt.byAge, logoutKey(user, 0), logoutKey(user+1, 0)) {
		if account.count <= most && l.expiresAt > now {
			break
		}
		forgotten, account = append(forgotten, l), logoutAccount{account.count - 1, max(account.floor, l.op)}
	}
	for _, l := range forgotten {
		cow.Delete(&lt.byAge, logoutKey(user, l.op))
		cow.Delete(&lt.ids, l.id.key(user))
	}
	cow.Set(&lt.accounts, user, account)
}

func (lt *logoutTable) removeUser(user uint32) {
	lt.trim(user, 0, 0)
	cow.Delete(&lt.accounts, user)
}

// highestCount leaves out a user whose logouts have all expired, because only its next logout removes them.
func (lt *logoutTable) highestCount(now uint64) (most int) {
	cow.Each(lt.accounts, func(user uint32, account logoutAccount) bool {
		if _, newest, ok := cow.Before(lt.byAge, logoutKey(user+1, 0)); ok && newest.expiresAt > now {
			most = max(most, account.count)
		}
		return true
	})
	return most
}

// IsLoggedOut reports whether a token of a login, which was signed at an op, is refused because of a logout.
func (ut *userTable) IsLoggedOut(user uint32, id LoginID, op uint64) bool {
	account, ok := cow.Get(ut.logouts.accounts, user)
	return ok && (op < account.floor || cow.Has(ut.logouts.ids, id.key(user)))
}

// CountLogouts returns how many logouts of a user are remembered.
func (ut *userTable) CountLogouts(user uint32) int {
	account, _ := cow.Get(ut.logouts.accounts, user)
	return account.count
}
