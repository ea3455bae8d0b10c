package acls

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/policy"
)

// A galgo source also drops the denials of a user that it deletes or renames, while the grants of this cluster's user stay. So with
// a denial the mirror claims a second sum, which says whose denial it is at the source. It removes the denial of a user of this
// cluster only if the source still has that same user.

// deniedUsers returns the users of this cluster that have a denial.
func deniedUsers(view *metadata.View) (principals []string) {
	for b := range view.Bindings("") {
		if b.Deny && isOfUser(view, b) {
			principals = append(principals, b.Principal)
		}
	}
	return slices.Compact(principals)
}

func isOfUser(view *metadata.View, b policy.Binding) bool {
	_, exists := view.User(galgo.NamedID(policy.StoredName(b.Principal)))
	return exists
}

// userClaim returns false unless the source has told which user has the name of the principal now.
func (c *copying) userClaim(b policy.Binding) (mirrors.ACLSum, bool) {
	born, known := c.born[b.Principal]
	denial := b.Sum()
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(denial[:], born))
	return mirrors.ACLSum(sum[:]), known
}

// planUserClaim is for a denial that the source has. It leaves room for the claims of the denials themselves.
func (c *copying) planUserClaim(view *metadata.View, b policy.Binding, p *plan, kept map[mirrors.ACLSum]bool) {
	sum, known := c.userClaim(b)
	if !known || !isOfUser(view, b) {
		return
	}
	kept[sum] = true
	own, _ := view.Mirrors().ACLClaims(c.mirror, sum)
	if !own && len(c.entries) < mirrors.ACLsMax/4 {
		p.userClaims = append(p.userClaims, sum)
	}
}

// mustStay is for a denial that the source no longer has.
func (c *copying) mustStay(view *metadata.View, b policy.Binding) bool {
	sum, known := c.userClaim(b)
	isSameUser, _ := view.Mirrors().ACLClaims(c.mirror, sum)
	return c.followsUsers && isOfUser(view, b) && !(known && isSameUser)
}

func keptDenial(b policy.Binding) adminapi.MirrorOmission {
	const reason = "%v stays, because the source may have lost it only by deleting or renaming that user; remove it with galgo acl remove, or delete the user"
	return adminapi.MirrorOmission{Kind: "kept", Name: b.Principal, Reason: fmt.Sprintf(reason, b)}
}
