package httpapi

import (
	"fmt"
	"slices"

	"galgo/internal/api/permission"
)

// whyDenied names the ACL that denies a request, or else the permission that it needs. Ids in the path are not resolved, so
// that a refusal discloses no name.
func whyDenied(r *Request) string {
	path := slices.DeleteFunc([]string{r.PathValue("stream"), r.PathValue("topic")}, func(name string) bool { return name == "" })
	if denial, ok := r.Conn.View().DenialOf(r.Who.Actor, r.needs, path); ok {
		return fmt.Sprint("the ACL ", denial, " applies")
	}
	return permission.Lacking(r.needs)
}
