package v1

import (
	"net/http"

	"galgo/internal/broker/role"
	"galgo/internal/metadata/policy"
)

type roleRow struct {
	Name                  string `json:"name"`
	Description           string `json:"description"`
	NeedsTopic            bool   `json:"needs_topic"`
	NeedsGroup            bool   `json:"needs_group"`
	TakesGroups           bool   `json:"takes_groups"`
	TakesTransactionalIDs bool   `json:"takes_transactional_ids"`
}

func getRoles(r *request) error {
	var all []roleRow
	for _, row := range role.All {
		all = append(all, roleRow{row.Name, row.Description, row.NeedsTopic, row.NeedsGroup, row.Takes(policy.ACLOnGroup), row.Takes(policy.ACLOnTransactionalID)})
	}
	return r.JSON(http.StatusOK, map[string]any{"roles": all})
}
