//go:build linux

package test

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"galgo/internal/protocol/transport"
	"galgo/internal/testutil/subprocess"
)

var apiServerPrograms = []string{"etcd", "kube-apiserver", "kubectl"}

// kubeTools runs helm and kubectl. They never see the configuration of whoever runs the tests.
type kubeTools struct {
	t       *testing.T
	home    string
	config  string // the kubeconfig; there is no such file without an API server
	network *namespace
}

func newKubeTools(t *testing.T, network *namespace) kubeTools {
	home := t.TempDir()
	return kubeTools{t, home, filepath.Join(home, "kubeconfig"), network}
}

// command splits a line at its blanks.
func (k kubeTools) command(line string) *exec.Cmd {
	words := strings.Fields(line)
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Env = []string{"HOME=" + k.home, "KUBECONFIG=" + k.config}
	return cmd
}

func (k kubeTools) run(line string) string { k.t.Helper(); return k.feed("", line) }

func (k kubeTools) feed(input, line string) string {
	k.t.Helper()
	cmd := k.command(line)
	cmd.Stdin = strings.NewReader(input)
	out, err := k.network.output(cmd)
	if err != nil {
		k.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return out
}

func (k kubeTools) refuses(line, says string) {
	k.t.Helper()
	if out, err := k.network.output(k.command(line)); err == nil || !strings.Contains(out, says) {
		k.t.Errorf("%s: %v, want a refusal with %q\n%s", line, err, says, out)
	}
}

const kubeconfig = `apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", certificate-authority: tls.crt}}]
users: [{name: test, user: {token: %q}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
current-context: test
`

// startAPIServer runs etcd and kube-apiserver on the loopback interface of a namespace. There are no controllers.
func startAPIServer(t *testing.T, network *namespace) kubeTools {
	t.Helper()
	k, token := newKubeTools(t, network), rand.Text()
	files := tlsSecret(t, "localhost")
	files["kubeconfig"], files["tokens"] = fmt.Sprintf(kubeconfig, token), token+",test,test,system:masters\n"
	for name, text := range files {
		failOnAny(t, os.WriteFile(filepath.Join(k.home, name), []byte(text), 0o600))
	}
	start := func(line string) *daemon {
		cmd := k.command(line)
		cmd.Dir, cmd.SysProcAttr = k.home, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
		return startDaemon(t, network, cmd)
	}
	etcd := start("etcd --listen-client-urls=http://127.0.0.1:2379 --advertise-client-urls=http://127.0.0.1:2379")
	api := start(`kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1 --advertise-address=127.0.0.1
		--endpoint-reconciler-type=none --service-cluster-ip-range=10.96.0.0/24 --token-auth-file=tokens
		--tls-cert-file=tls.crt --tls-private-key-file=tls.key --service-account-issuer=https://localhost
		--service-account-key-file=tls.crt --service-account-signing-key-file=tls.key`)
	until(t, "the API server is ready", func() bool {
		time.Sleep(time.Second) // frequent kubectl calls would take the CPU from the server
		etcd.mustRun(t)
		api.mustRun(t)
		_, err := network.output(k.command("kubectl get --raw /readyz"))
		return err == nil
	})
	return k
}

// tlsSecret returns the keys of a Secret with a new certificate, which is its own authority.
func tlsSecret(t *testing.T, name string) map[string]string {
	t.Helper()
	pair, err := transport.SelfSigned(name)
	failOnAny(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	failOnAny(t, err)
	cert := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: pair.Certificate[0]}))
	return map[string]string{"tls.crt": cert, "ca.crt": cert, "tls.key": string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))}
}

func failOnAny(t *testing.T, errs ...error) {
	t.Helper()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
}

// daemon is a process that ends with its test. If the test fails, it shows the end of the log.
type daemon struct {
	cmd     *subprocess.Process
	logFile string
}

func startDaemon(t *testing.T, network *namespace, cmd *exec.Cmd) *daemon {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	failOnAny(t, err)
	defer log.Close()
	cmd.Stdout, cmd.Stderr = log, log
	d := &daemon{network.launch(t, cmd), log.Name()}
	t.Cleanup(func() {
		d.cmd.Kill()
		if text := d.log(); t.Failed() {
			t.Logf("%s:\n%s", cmd.Args[0], text[max(0, len(text)-2000):])
		}
	})
	return d
}

func (d *daemon) log() string {
	text, _ := os.ReadFile(d.logFile)
	return string(text)
}

func (d *daemon) mustRun(t *testing.T) {
	t.Helper()
	if d.cmd.Ended() {
		t.Fatalf("%s has ended: %v", d.cmd.Args[0], d.cmd.ProcessState)
	}
}
