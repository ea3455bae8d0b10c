package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

var issuerVariables = []string{
	"IGGY_HTTP_JWT_TRUSTED_ISSUERS_0_ISSUER=idp", "GALGO_HTTP_JWT_TRUSTED_ISSUERS_0_AUDIENCE=galgo",
	"IGGY_HTTP_JWT_TRUSTED_ISSUERS_0_JWKS_URL=https://example.com/keys", "IGGY_HTTP_JWT_TRUSTED_ISSUERS_0_USER_ID=7",
}

func TestTrustedIssuers(t *testing.T) {
	want := []TrustedIssuer{{Issuer: "idp", Audience: "galgo", JWKSURL: "https://example.com/keys", UserID: 7, AllowedUsers: []string{}}}
	fromVariables, _ := mustLoad(t, LoadInput{Env: issuerVariables})
	fromFile, _ := mustLoad(t, LoadInput{File: writeFile(t, CurrentTOML(fromVariables, Bound{}))})
	if got := fromFile.HTTP.JWT.TrustedIssuers; !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	mustLoad(t, LoadInput{Env: []string{"GALGO_HTTP_JWT_TRUSTED_ISSUERS=[]"}, File: writeFile(t, "[http.jwt]\ntrusted_issuers = []\n")})
}

func TestHTTPSettingsThatAreRefused(t *testing.T) {
	for variable, want := range map[string]string{
		"JWT_TRUSTED_ISSUERS_0_USER_ID=0":                        "other than root",
		"JWT_TRUSTED_ISSUERS_0_JWKS_URL=http://example.com/keys": "https://",
		"JWT_TRUSTED_ISSUERS_0_URL=x":                            "jwks_url",
		"JWT_TRUSTED_ISSUERS_0_JWKS_FILE=keys.json":              "either jwks_file",
		"JWT_TRUSTED_ISSUERS_0_ALLOWED_USERS=ann,bob":            "username_claim",
		"TLS_CLIENT_USERNAME=subject":                            "optional or required",
		"JWT_TRUSTED_ISSUERS_16_ISSUER=x":                        "0 to 15",
		"JWT_ENCODING_SECRET=hunter2":                            "at least 32 bytes",
		"JWT_ACCESS_TOKEN_EXPIRY=server_default":                 "never_expire",
		"CORS_ALLOW_CREDENTIALS=true":                            "named origins",
		"TLS_ENABLED=true":                                       "http.tls.cert_file",
		"METRICS_ENDPOINT=/{x}":                                  "such as /metrics",
	} {
		p := onlyProblem(t, LoadInput{Env: append(slices.Clone(issuerVariables), "GALGO_HTTP_"+variable)})
		if text := p.Error(); !strings.Contains(text, want) || strings.Contains(text, "hunter2") {
			t.Errorf("%s: got %s, want %q and no secret", variable, text, want)
		}
	}
}

func TestClientAuthWithoutEffectIsRefused(t *testing.T) {
	const mode, file = "GALGO_KAFKA_TLS_CLIENT_AUTH=required", "GALGO_KAFKA_TLS_CLIENT_CA_FILE=ca.pem"
	for says, env := range map[string][]string{
		"kafka.tls.client_ca_file": {mode}, "optional or required": {file, "GALGO_KAFKA_TLS_CLIENT_AUTH=none"}, "kafka.tls.enabled": {mode, file, "GALGO_KAFKA_TLS_ENABLED=false"},
	} {
		wantText(t, onlyProblem(t, LoadInput{Env: env}), says)
	}
}

func TestIssuerByFlags(t *testing.T) {
	const set = "http.jwt.trusted_issuers.0."
	c, _ := mustLoad(t, LoadInput{Set: []string{set + "issuer=idp", set + "audience=galgo", set + "jwks_file=keys", set + "username_claim=sub", set + "allowed_users=a,b*"}})
	got := c.HTTP.JWT.TrustedIssuers
	if len(got) != 1 || got[0].Issuer != "idp" || len(got[0].AllowedUsers) != 2 {
		t.Errorf("got %+v", got)
	}
	wantText(t, onlyProblem(t, LoadInput{Set: []string{set + "isuer=idp"}}), "isuer", "want issuer")
}
