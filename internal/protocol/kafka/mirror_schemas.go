package kafka

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/api/adminapi"
	"galgo/internal/broker/admin"
	"galgo/internal/protocol/kafka/gaps"
)

// exportSchemas responds to gaps.SchemasTag.
func exportSchemas(r *request, field []byte) kmsg.Response {
	var asked adminapi.SchemaExportRequest
	page := adminapi.SchemaExport{Error: "the request for schemas is not valid"}
	if json.Unmarshal(field, &asked) == nil {
		if !asked.OnlyRevision && !r.reserve(4*admin.SchemaExportBytes/entrySize) {
			return nil
		}
		page = admin.ExportSchemas(r.ctx, r.conn, &r.who, asked)
	}
	encoded, _ := json.Marshal(page) // It is plain data.
	response := kmsg.NewPtrDescribeConfigsResponse()
	response.UnknownTags.Set(gaps.SchemasTag, encoded)
	return response
}
