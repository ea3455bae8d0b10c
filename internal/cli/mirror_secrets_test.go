package cli

import (
	"os"
	"path/filepath"
	"testing"

	"galgo/client"
	"galgo/internal/api/adminapi"
	"galgo/internal/cli/clientprops"
)

func TestSecretsOfAPropertiesFileStayWithItsServers(t *testing.T) {
	r, path := newMirrorRig(t), filepath.Join(t.TempDir(), "client.properties")
	noError(t, os.WriteFile(path, []byte("bootstrap.servers=a:1,b:1\nsecurity.protocol=SASL_SSL\nsasl.mechanism=SCRAM-SHA-256\nsasl.username=u\nsasl.password=hunter2\n"+
		"schema.registry.url=https://r,https://s\nbasic.auth.user.info=v:hunter2\n"), 0o600))
	create := "create m --dry-run --client-config " + path + " "
	for flags, says := range map[string]string{
		"--from a:1,c:1": "--from names another", "--source-tls=false": "only with TLS", "--source-mechanism plain": "would disclose",
		"--schemas-from https://t": "registry is another", "--schemas-from http://r": "registry is another",
	} {
		r.expect(create+flags, ExitUsage, says)
	}
	r.wantLast(adminapi.CreateMirror.Call, "")
	r.respond(adminapi.CreateMirror.Call, client.MirrorPlan{})
	for _, flags := range []string{"", "--from b:1", "--schemas-from https://s:443/", "--schemas-from https://w:other@t"} {
		r.expect(create+flags, ExitOK)
	}

	file, err := clientprops.Read(path)
	noError(t, err)
	request := &client.MirrorRequest{Credentials: &client.MirrorCredentials{Password: "hunter2"}}
	request.Brokers, request.Security = file.Brokers, client.MirrorSecurity(file.Security)
	for _, secure := range []bool{false, true} { // Nothing is dialled.
		err = checkFileSecrets(&env{globals: globals{address: "galgo.invalid", tls: tlsSettings{Enabled: secure}}}, &file, request)
		if (err == nil) != secure {
			t.Errorf("to another machine, with TLS %t: %v", secure, err)
		}
	}
}
