//go:build linux

package test

import (
	"os/exec"
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

// These pages start and stop servers themselves.
func TestTaskPagesThatStartANode(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const service = `export GALGO_WAL_FILE_SIZE=4MiB
serve() { galgo server "$@" & server=$!; until galgo ping; do kill -0 $server; sleep 0.1; done; }
stop() { kill $server; wait $server; }
dev() { galgo dev "$@" -- galgo topic list; }`
	const checkCertificate = `stop; export GALGO_KAFKA_TLS_{ENABLED=true,SELF_SIGNED=false,CERT_FILE=tls.crt,KEY_FILE=tls.key}
serve; openssl s_client -connect 127.0.0.1:9092 -CAfile ca.crt -verify_ip 10.0.0.1 -verify_return_error < /dev/null; stop`
	quotas := taskPage{name: "operate/quotas", before: "export GALGO_{USERNAME,PASSWORD}=iggy; galgo user create app --no-password"}
	if _, err := exec.LookPath("kafka-configs.sh"); err != nil {
		t.Log("the page on quotas is left out:", err)
		quotas.without = []string{"Throttle a client"}
	}
	runTaskPages(t, strings.NewReplacer(
		"galgo server", "serve", "systemctl stop galgo", "stop", "systemctl start galgo", "serve", "galgo inspect", "stop; galgo inspect",
		"/etc/galgo/", "", "/var/lib/galgo", "local_data", "/backup/", "", " -- pytest", "", "galgo dev", "dev"),
		taskPage{name: "start/dev", before: service, without: []string{"In a container"}, prints: []string{"orders"}},
		taskPage{name: "operate/encrypt"},
		taskPage{name: "operate/copy-a-directory", before: "rm -r local_data; serve --set system.shards=1\n" + ordersOfThePages},
		quotas,
		taskPage{name: "operate/tls"},
		taskPage{name: "operate/sizing", before: checkCertificate, without: []string{"Many nodes"}},
	)
}
