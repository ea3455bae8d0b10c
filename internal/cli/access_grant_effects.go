package cli

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/permission"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/policy"
)

// plainName matches the names that neither a shell nor --stream-permissions reads as anything else.
var plainName = regexp.MustCompile(`^[A-Za-z][\w-]*$`)

// restoringCommand returns the command that gives a user exactly the permissions that u has.
func restoringCommand(u client.UserDetails, names targetNames) string {
	nameOrID := func(name string, id uint32) string {
		if plainName.MatchString(name) {
			return name
		}
		return fmt.Sprint(id)
	}
	words := []string{"galgo", "user", "permissions", u.Name}
	if !plainName.MatchString(u.Name) {
		words[3] = namePrefix + u.Name
	}
	for _, g := range permission.Grants(permission.Change{Grant: u.Permissions}.Apply(nil)) { // without empty entries
		list := strings.Join(g.Names, ",")
		switch on := g.Target; {
		case len(on) == 2:
			words[len(words)-1] += "#" + nameOrID(names.topics[[2]uint32(on)], on[1]) + ":" + list
		case len(on) == 1:
			stream := names.streams[on[0]]
			if slices.ContainsFunc(u.Permissions.Stream(on[0]).Topics, func(t galgo.TopicPermissions) bool { return names.topics[[2]uint32{on[0], t.TopicID}] == "" }) {
				stream = "" // Only a path of ids may lead to a topic that does not exist.
			}
			target := nameOrID(stream, on[0])
			if target == stream && len(u.Permissions.Stream(on[0]).Topics) == 0 { // A topic may have the same name.
				target += wholeStream
			}
			words = append(words, "-s", strings.TrimSuffix(target+":"+list, ":"))
		case list != "":
			words = append(words, "-g", list)
		}
	}
	for i := range words {
		words[i] = shellWord(words[i])
	}
	return strings.Join(words, " ")
}

// aclsAllowing returns the ACLs that concern the permissions in g, which has been resolved to on.
func aclsAllowing(ctx context.Context, admin client.Admin, user string, g grantArgument, on permission.Target, names targetNames) (acls []client.ACL, _ error) {
	check := client.AccessCheck{User: user, Resource: [...]string{"cluster", "stream", "topic"}[len(on)]}
	path := names.path(on)
	if slices.Contains(path, "") { // The caller may not see the target.
		path = slices.Clone(g.path)
		if len(on) == 1 {
			path[0] = strings.TrimSuffix(path[0], wholeStream)
		}
	}
	if check.Name = strings.Join(path, ""); len(path) == 2 {
		check.Name = topicname.Join(path[0], path[1])
	}
	for _, check.Operation = range g.words {
		d, err := admin.CheckAccess(ctx, check)
		if err != nil {
			return nil, err
		}
		acls = append(acls, d.ACLs...)
	}
	return acls, nil
}

// sayRemainingACLs names the ACLs that still allow something after permissions were removed. err is that of their lookup.
func sayRemainingACLs(e *env, acls []client.ACL, err error) {
	if err != nil {
		e.say("ACLs may still give the user access, and cannot be listed: %v", err)
		return
	}
	var lines []string
	for _, a := range acls {
		if !a.Deny {
			lines = append(lines, aclCommandLine("remove", a))
		}
	}
	if slices.Sort(lines); len(lines) > 0 {
		e.say("ACLs still give the user access. To remove them:\n  %s", strings.Join(slices.Compact(lines), "\n  "))
	}
	if slices.ContainsFunc(acls, func(a client.ACL) bool { return !a.Deny && aclUser(a.Principal) == policy.Wildcard }) {
		e.say("Those of User:* apply to all users. To exclude only this one, use galgo acl add --deny.")
	}
}
