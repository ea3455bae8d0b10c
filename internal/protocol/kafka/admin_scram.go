package kafka

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/broker/auth"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// scramMechanisms has the mechanisms by their numbers in admin requests.
var scramMechanisms = map[int8]auth.SCRAMMechanism{1: auth.SCRAMSHA256, 2: auth.SCRAMSHA512}

func describeSCRAMCredentials(r *request, q *kmsg.DescribeUserSCRAMCredentialsRequest) kmsg.Response {
	response := new(kmsg.DescribeUserSCRAMCredentialsResponse)
	view, d := usersAdmin{r}.view(metadata.RuleReadUsers, permission.ReadUsers)
	if d.failed() {
		response.ErrorCode, response.ErrorMessage = d.code, d.text
		return response
	}
	if len(q.Users) == 0 {
		for u := range view.Users() {
			if infos := scramInfos(u); len(infos) > 0 {
				response.Results = append(response.Results, kmsg.DescribeUserSCRAMCredentialsResponseResult{User: u.Name, CredentialInfos: infos})
			}
		}
	}
	times := timesNamed(q.Users, func(u kmsg.DescribeUserSCRAMCredentialsRequestUser) string { return u.Name })
	for _, name := range slices.Sorted(maps.Keys(times)) {
		result := kmsg.DescribeUserSCRAMCredentialsResponseResult{User: name}
		if u, known := view.User(galgo.NamedID(name)); known {
			result.CredentialInfos = scramInfos(u)
		}
		if len(result.CredentialInfos) == 0 {
			result.ErrorCode, result.ErrorMessage = kerr.ResourceNotFound.Code, new("the user does not exist, or has no keys for SCRAM")
		}
		response.Results = append(response.Results, result)
	}
	return response
}

func scramInfos(u *metadata.User) (infos []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo) {
	stored, _ := auth.ParseStoredPassword(u.PasswordHash) // A login reports a malformed one.
	for _, number := range slices.Sorted(maps.Keys(scramMechanisms)) {
		if keys, ok := stored.Keys(scramMechanisms[number]); ok {
			infos = append(infos, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{Mechanism: number, Iterations: int32(keys.Iterations)})
		}
	}
	return infos
}

// scramChange is what one request changes of one user. It takes effect as a whole.
type scramChange struct {
	keys    map[auth.SCRAMMechanism]*auth.SCRAMKeys // nil deletes
	invalid apiError
}

// add returns false if the change has become invalid.
func (c *scramChange) add(number int8) (_ auth.SCRAMMechanism, ok bool) {
	m, known := scramMechanisms[number]
	switch _, twice := c.keys[m]; {
	case !known:
		c.invalid = newAPIError(kerr.UnsupportedSaslMechanism, "SCRAM has no mechanism %d", number)
	case twice:
		c.invalid = newAPIError(kerr.DuplicateResource, "the request changes %s of this user twice", m)
	default:
		c.keys[m] = nil
	}
	return m, !c.invalid.failed()
}

func scramChangesOf(q *kmsg.AlterUserSCRAMCredentialsRequest) map[string]*scramChange {
	changes := map[string]*scramChange{}
	of := func(user string) *scramChange {
		if changes[user] == nil {
			changes[user] = &scramChange{keys: map[auth.SCRAMMechanism]*auth.SCRAMKeys{}}
		}
		return changes[user]
	}
	for _, d := range q.Deletions {
		of(d.Name).add(d.Mechanism)
	}
	for _, u := range q.Upsertions {
		c := of(u.Name)
		if m, ok := c.add(u.Mechanism); ok {
			keys, err := auth.NewSCRAMKeys(m, int(u.Iterations), u.Salt, u.SaltedPassword)
			if c.keys[m] = &keys; err != nil {
				c.invalid = newAPIError(kerr.UnacceptableCredential, "%v", err)
			}
		}
	}
	return changes
}

// applyTo returns the changed password.
func (c *scramChange) applyTo(old auth.StoredPassword) (auth.StoredPassword, apiError) {
	next := old
	for m, keys := range c.keys {
		switch _, exists := old.Keys(m); {
		case keys != nil:
			next = next.With(*keys)
		case !exists:
			return old, newAPIError(kerr.ResourceNotFound, "the user does not exist, or has no keys for %s", m)
		default:
			next = next.Without(m)
		}
	}
	return next, apiError{}
}

func alterSCRAMCredentials(r *request, q *kmsg.AlterUserSCRAMCredentialsRequest) kmsg.Response {
	response, changes := new(kmsg.AlterUserSCRAMCredentialsResponse), scramChangesOf(q)
	for _, name := range slices.Sorted(maps.Keys(changes)) {
		d := r.retry(func() apiError { return usersAdmin{r}.alterSCRAM(name, changes[name]) })
		response.Results = append(response.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: name, ErrorCode: d.code, ErrorMessage: d.text})
	}
	return response
}

// alterSCRAM creates a user that does not exist, without permissions, because Kafka has no other request for that.
func (a usersAdmin) alterSCRAM(name string, c *scramChange) apiError {
	view, d := a.viewToChange(metadata.RuleManageUsers)
	switch err := schema.ValidateUsername(name); {
	case d.failed():
		return d
	case !a.server.broker.OffersSCRAM():
		return newAPIError(kerr.UnsupportedSaslMechanism, "SCRAM is off: set kafka.scram=true on all nodes")
	case c.invalid.failed():
		return c.invalid
	case err != nil:
		return newAPIError(kerr.UnacceptableCredential, "%s", detailOf(err))
	}
	var old auth.StoredPassword
	u, known := view.User(galgo.NamedID(name))
	if known {
		if !view.MayResetPassword(a.session.Actor, galgo.NumericID(u.ID)) {
			return a.deny("nobody may replace their own password, that of root, or that of a user with more permissions; see galgo user password")
		}
		old, _ = auth.ParseStoredPassword(u.PasswordHash) // A malformed one is replaced.
	}
	next, d := c.applyTo(old)
	switch {
	case d.failed():
		return d
	case !known:
		return a.change(schema.OperationCreateUser, metadata.NewUser{Username: name, PasswordHash: next.Encode(), Active: true})
	}
	// Unlike a reset, this operation fails if the password has changed meanwhile, so concurrent requests for two mechanisms both take effect.
	change := metadata.NewPassword{User: galgo.NumericID(u.ID), Verified: u.PasswordOp, PasswordHash: next.Encode(), Effect: c.effect(next)}
	if change.Effect == metadata.PasswordWithdrawn && !a.server.cfg.Tokens.Independent {
		// The password may have made the tokens of unknown origin too. They go first, so that a retry finds the rest.
		for t := range view.Tokens(u) {
			if t.Origin.Maker != metadata.MadeByUnknown {
				continue
			}
			if d := a.change(schema.OperationDeleteUserToken, schema.DeleteUserTokenRequest{User: change.User, Name: t.Name}); d.failed() {
				return d
			}
		}
	}
	return a.change(schema.OperationChangePassword, change)
}

// effect says what ends with the change. New keys end nothing, because tools set the same password again and again, and
// people change it before they deploy it.
func (c *scramChange) effect(next auth.StoredPassword) metadata.PasswordEffect {
	switch {
	case next.IsEmpty():
		return metadata.PasswordWithdrawn
	case slices.Contains(slices.Collect(maps.Values(c.keys)), nil):
		return metadata.PasswordChanged
	}
	return metadata.PasswordRotated
}
