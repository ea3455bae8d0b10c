package node

import (
	"strings"
	"testing"

	"galgo/internal/config"
)

func TestBadSchemaFilesAreRefusedByName(t *testing.T) {
	const order = "s.t=../message/payload/testdata/order.avsc"
	for want, settings := range map[string]config.Schemas{
		`schemas.files: "s.t=none.avsc"`: {Files: []string{"s.t=none.avsc"}},
		"has a schema file already":      {Files: []string{order, order}},
		"schemas.registry.ca_file":       {Registry: config.SchemaRegistry{URL: "https://localhost", CAFile: "schemas.go"}},
	} {
		if _, err := openSchemas(&settings); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
