package config

import (
	"strings"
	"testing"
)

func TestBadSchemaSettingsAreRefusedByName(t *testing.T) {
	t.Chdir(t.TempDir())
	for settings, want := range map[string]string{
		"files=order.avsc":                                       "schemas.files",
		"registry.url=registry:8081":                             "schemas.registry.url",
		"registry.url=https://ann:s3cret@registry":               "schemas.registry.password",
		"registry.password=s3cret":                               "schemas.registry.url",
		"registry.url=https://registry registry.password=s3cret": "schemas.registry.username",
		"registry.url=http://registry registry.ca_file=ca.pem":   "schemas.registry.ca_file",
	} {
		var in LoadInput
		for _, setting := range strings.Fields(settings) {
			in.Set = append(in.Set, "schemas."+setting)
		}
		if got := onlyProblem(t, in).Error(); !strings.Contains(got, want) || strings.Contains(got, "s3cret") {
			t.Errorf("%s: got %q, want %s and no password", settings, got, want)
		}
	}
}
