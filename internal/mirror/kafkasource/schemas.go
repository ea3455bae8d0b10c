package kafkasource

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/api/adminapi"
	"galgo/internal/mirror/source"
	"galgo/internal/protocol/kafka/gaps"
)

// Schemas implements source.Cluster.
func (c *cluster) Schemas(ctx context.Context, r adminapi.SchemaExportRequest) (page adminapi.SchemaExport, _ error) {
	asked, _ := json.Marshal(r) // It is plain data.
	response, err := askAny[*kmsg.DescribeConfigsResponse](ctx, c, func() kmsg.Request {
		q := new(kmsg.DescribeConfigsRequest)
		q.UnknownTags.Set(gaps.SchemasTag, asked)
		return q
	})
	if err != nil {
		return page, err
	}
	field, found := gaps.SchemasIn(&response.UnknownTags)
	if !found {
		return page, source.ErrNoSchemaExport
	}
	err = json.Unmarshal(field, &page)
	if err == nil && page.Error != "" {
		c.avoid(c.candidates(false)[:1])
		err = errors.New(page.Error)
	}
	return page, err
}
