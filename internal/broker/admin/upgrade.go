package admin

import (
	"cmp"
	"fmt"
	"log/slog"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// lostTextMax limits the part of a refusal that lists lost access, in bytes. The report has the rest.
const lostTextMax = 2000

// upgradeCluster raises the cluster to the highest level, unless the request names a lower one.
func (c Caller) upgradeCluster(request adminapi.Upgrade) error {
	level := min(cmp.Or(request.Level, adminapi.HighestLevel), int(schema.LevelKnown))
	about := []slog.Attr{slog.Int("target_level", level)}
	if request.AcceptLostAccess {
		about = append(about, slog.Bool("accept_lost_access", true))
	}
	return c.change("upgrade cluster", about, func() error {
		switch {
		case level < 0:
			return galgo.Errorf(galgo.CodeInvalidCommand, "there is no level %d; leave it out to get the highest", level)
		case level <= int(c.View().Level()):
			return nil
		case c.Options().Upgrade == nil:
			return galgo.Errorf(galgo.CodeFeatureUnavailable, "this node cannot be upgraded")
		}
		err := cmp.Or(c.View().CheckRoomForRaise(), c.checkLostAccess(request.AcceptLostAccess))
		if err != nil {
			return err
		}
		return c.Options().Upgrade(c.Context(), schema.Level(level))
	})
}

// checkLostAccess rests on the metadata alone. The requests that nodes have seen would not do, because a rolling upgrade has
// just restarted all of them.
func (c Caller) checkLostAccess(accepted bool) error {
	const cause = "the upgrade enforces ACLs for good, and users could lose access by that"
	const advice = "galgo acl report shows all of it, with the requests seen and the commands that allow them; " +
		"give the users what they need, then upgrade with --accept-lost-access, or accept_lost_access in the API"
	switch {
	case !c.View().RaiseMayCostAccess():
		return nil
	case accepted && c.allows(metadata.RuleManageUsers):
		return nil
	case accepted:
		return galgo.Errorf(galgo.CodeUnauthorized, "%s; to accept it, %s", cause, permission.Lacking(permission.ManageUsers))
	case !c.allows(metadata.RuleReadUsers):
		return galgo.Errorf(galgo.CodeFeatureUnavailable, "%s. For a user with read_users, %s", cause, advice)
	}
	return galgo.Errorf(galgo.CodeFeatureUnavailable, "%s: %s. %s", cause, describeLost(c.lostAccess()), advice)
}

func describeLost(all []adminapi.LostAccess) string {
	var users []string
	size := 0
	for _, lost := range all {
		if size > lostTextMax {
			return strings.Join(users, ". ") + ". So do more users"
		}
		text := fmt.Sprintf("%q loses %s", lost.User, strings.Join(lost.Access, "; "))
		users, size = append(users, text), size+len(text)
	}
	return strings.Join(users, ". ")
}
