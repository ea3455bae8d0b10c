package kafka

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/protocol/kafka/gaps"
)

// identifyUsers responds to gaps.UsersTag, with the view in which the ACLs were found.
func identifyUsers(view *metadata.View, asked, response *kmsg.Tags, found []policy.Binding) {
	field, _ := gaps.UsersIn(asked)
	var principals []string
	if json.Unmarshal(field, &principals) != nil {
		return
	}
	for _, b := range found {
		principals = append(principals, b.Principal)
	}
	born := map[string]uint64{}
	for _, principal := range principals {
		u, exists := view.User(galgo.NamedID(policy.StoredName(principal)))
		if exists {
			born[principal] = u.Born
		}
	}
	encoded, _ := json.Marshal(born) // It is plain data.
	response.Set(gaps.UsersTag, encoded)
}
