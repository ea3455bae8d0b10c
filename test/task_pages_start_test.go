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
	const checkCertificate = `stop; export GALGO_SERVER_TLS_{CERT_FILE=tls.crt,KEY_FILE=tls.key}
GALGO_TCP_TLS_ENABLED=false serve; openssl s_client -connect 127.0.0.1:9092 -CAfile ca.crt -verify_ip 10.0.0.1 -verify_return_error < /dev/null; stop`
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
		taskPage{name: "operate/secure", before: checkCertificate},
		taskPage{name: "operate/sizing", before: "unset GALGO_SERVER_TLS_{CERT,KEY}_FILE", without: []string{"Many nodes"}},
	)
}

// Both nodes read one file. At the end a third joins that knows only the new secret.
func TestPageOnRotatingTheSecret(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	const cluster = machinesOfThePages + `
export GALGO_CLUSTER_AUTH_SECRET_FILE=secret GALGO_{ROOT_,}USERNAME=admin GALGO_{ROOT_,}PASSWORD=secret-1
reloaded() { for n in 1 2; do until [ $(grep -c reloaded n$n.log) = $1 ]; do sleep 0.1; done; done; grep reloaded n1.log; }
openssl rand -hex 32 > secret; NEW=$(openssl rand -hex 32)
serve 1 --new-cluster; serve 2 --join 127.0.0.1:9090`
	runTaskPages(t, strings.NewReplacer("/etc/galgo/", "", "# 1.", "; reloaded 1 #", "# 2.", "; reloaded 2 #",
		"# 3.", "; reloaded 3; echo $NEW > new; GALGO_CLUSTER_AUTH_SECRET_FILE=new serve 3 --join 127.0.0.2:9090; galgo node list #"),
		taskPage{name: "operate/rotate-the-secret", before: cluster, prints: []string{"n3"}})
}
