package gaps

import "github.com/twmb/franz-go/pkg/kmsg"

// SchemasTag, at the top level of a DescribeConfigs, has an adminapi.SchemaExportRequest as JSON. The response then has an
// adminapi.SchemaExport there, from release 0.6.0 on. So a mirror needs no second address and no second login for the registry.
const SchemasTag uint32 = 0x73636873 // "schs"

// SchemasIn returns what a request or a response has under SchemasTag.
func SchemasIn(tags *kmsg.Tags) (field []byte, found bool) { return under(tags, SchemasTag) }
