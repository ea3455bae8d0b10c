package role

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/policy"
)

// change applies steps such as "+consumer shop.orders @billing #tx".
func change(has policy.ACLList, steps ...string) (policy.ACLList, error) {
	for _, step := range steps {
		words := strings.Split(step[1:], " ")
		named := adminapi.RoleGrant{Role: words[0]}
		for _, word := range words[1:] {
			switch {
			case strings.HasPrefix(word, "@"):
				named.Groups = append(named.Groups, word[1:])
			case strings.HasPrefix(word, "#"):
				named.TransactionalIDs = append(named.TransactionalIDs, word[1:])
			default:
				named.Topics = append(named.Topics, strings.ReplaceAll(word, "~", " "))
			}
		}
		g, err := Parse(named)
		var added, removed []policy.ACL
		if err == nil && step[0] == '+' {
			added, err = g.Added(has)
		} else if err == nil {
			removed = g.Removed(has)
		}
		if err != nil {
			return has, err
		}
		has = slices.DeleteFunc(append(has, added...), func(acl policy.ACL) bool { return slices.Contains(removed, acl) })
		slices.SortFunc(has, policy.CompareACLs)
	}
	return has, nil
}

func TestRolesReadBackAsTheyWereGranted(t *testing.T) {
	for steps, want := range map[string]string{
		"+producer shop.* #tx-*":                                        "[{producer [shop.*] [] [tx-*]}]",
		"+Consumer a.b @g,+worker a.c @q":                               "[{consumer [a.b] [g] []} {worker [a.c] [q] []}]",
		"+consumer a.b @g,+worker a.b @q":                               "[{consumer [a.b] [g] []} {worker [a.b] [q] []}]",
		"+viewer":                                                       "[{viewer [*] [] []}]",
		"+viewer a.*,+monitor":                                          "[{viewer [a.*] [] []} {monitor [*] [] []}]",
		"+admin":                                                        "[{admin [*] [] []}]",
		"+admin a.* @a-*":                                               "[{admin [a.*] [a-*] []}]",
		"+consumer my~shop.*":                                           "[{consumer [_x.my_20shop.*] [] []}]",
		"+consumer a.größe":                                             "[{consumer [_x.a.gr_c3_b6_c3_9fe] [] []}]",
		"+producer a.b,+consumer a.b,-consumer a.b":                     "[{producer [a.b] [] []}]",
		"+consumer a.b @g,+worker a.b @q,-worker a.b @q":                "[{consumer [a.b] [g] []}]",
		"+viewer a.b,+monitor a.c,-viewer a.b":                          "[{monitor [a.c] [] []}]",
		"+viewer a.b,+consumer a.c @g,-viewer a.b":                      "[{consumer [a.c] [g] []}]",
		"+admin,+admin a.*,-admin":                                      "[{admin [a.*] [] []}]",
		"+viewer,+viewer a.b,-viewer":                                   "[{viewer [a.b] [] []}]",
		"+consumer a.b a.c @g,-consumer a.b @g":                         "[{consumer [a.c] [] []}]",
		"+consumer a.b a.c @g,-consumer a.b":                            "[{consumer [a.c] [g] []}]",
		"+consumer a.b @g,+monitor a.b":                                 "[{consumer [a.b] [g] []} {monitor [a.b] [] []}]",
		"+consumer a.b @g,+monitor a.b,-consumer a.b @g":                "[{monitor [a.b] [] []}]",
		"+consumer a.b,+monitor a.b,-consumer a.b":                      "[{monitor [a.b] [] []}]",
		"+consumer a.b @g,+monitor a.b,-monitor a.b":                    "[{consumer [a.b] [g] []}]",
		"+consumer * @*,+monitor":                                       "[{consumer [*] [*] []} {monitor [*] [] []}]",
		"+consumer * @*,+monitor,-consumer * @*":                        "[{monitor [*] [] []}]",
		"+worker a.b @q,+monitor a.b,-worker a.b @q":                    "[{monitor [a.b] [] []}]",
		"+worker a.b @q,+producer a.b":                                  "[{producer [a.b] [] []} {worker [a.b] [q] []}]",
		"+worker a.b @q,+producer a.b,-worker a.b @q":                   "[{producer [a.b] [] []}]",
		"+consumer a.b @g,+worker a.b @q,+monitor a.b,-consumer a.b @g": "[{worker [a.b] [q] []} {monitor [a.b] [] []}]",
		"+viewer,-monitor":                                              "[{viewer [*] [] []}]",
		"+viewer,+consumer * @g,-consumer * @g":                         "[{viewer [*] [] []}]",
		"+consumer a.b a.c @g @h,-consumer a.b @g":                      "[{consumer [a.c] [h] []}]",
		"+consumer a.b @g,-consumer @g":                                 "[{consumer [a.b] [] []}]",
		"+worker a.b @q,+worker a.c":                                    "[{worker [a.b a.c] [q] []}]",
		"+producer a.b,-consumer a.b":                                   "[{producer [a.b] [] []}]",
	} {
		has, err := change(nil, strings.Split(steps, ",")...)
		rows, others := Held(has)
		if got := fmt.Sprint(rows); err != nil || got != want || len(others) > 0 {
			t.Errorf("%s: got %s and %v (%v), want %s", steps, got, others, err, want)
		}
	}
}

func TestARevocationUndoesItsGrant(t *testing.T) {
	for _, r := range All {
		for _, on := range []string{" a.b", " a.*", " *"} {
			if r.Takes(group) {
				on += " @g"
			}
			has, err := change(nil, "+"+r.Name+on, "+"+r.Name+on, "-"+r.Name+on, "-"+r.Name+on)
			if err != nil || len(has) > 0 {
				t.Errorf("%s%s leaves %v (%v)", r.Name, on, has, err)
			}
		}
	}
}

func TestGrantsThatCannotMeanWhatTheySayAreRefused(t *testing.T) {
	for steps, want := range map[string]string{
		"+reader a.b":       "is no role",
		"+consumer":         "needs a topic",
		"+viewer ":          "is empty",
		"+consumer a.b @":   "is empty",
		"+consumer *.b":     "before its end",
		"+consumer kafka.*": "no common prefix",
		"+worker a.b":       "needs the name of a queue",
		"+viewer a.b @g":    "takes no group",
		"+consumer a.b #tx": "takes no transactional id",
	} {
		_, err := change(nil, strings.Split(steps, ",")...)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", steps, err, want)
		}
	}
}

func TestOtherACLsAreNoRole(t *testing.T) {
	has, _ := change(nil, "+consumer a.b")
	for i := range has {
		has[i].Host = "10.0.0.1"
	}
	rows, others := Held(has)
	if len(rows) > 0 || len(others) != len(has) {
		t.Errorf("ACLs for one host are shown as %v and %v", rows, others)
	}
}
