//go:build linux

package main

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo/internal/sys/freeport"
)

// rolePrograms are a Spring Boot application and one of Kafka Streams.
var rolePrograms = &published{language: "role-programs", version: "4.4.0", kafka: "roles", build: mavenBuild}

// roles gives each program a user that has only the roles that docs/operate/users.md names for it.
type roles struct{ *programRun }

// runRoles runs the programs beside each other on one topic, in a cluster that has TLS at every listener.
func runRoles(p *programRun) {
	p.startCluster(3, everyTLS)
	p.galgo = p.dial(p.cluster.addresses("sasl-tls", p.cluster.nodes[0]),
		kgo.DialTLSConfig(&tls.Config{RootCAs: p.runner.authority.pool}), kgo.SASL(plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism()))
	p.galgo.create("shop.orders", 2)
	p.galgo.create("shop.totals", 2)
	p.galgo.send(keyed("shop.orders", "1", "tea"), keyed("shop.orders", "2", "bad"), keyed("shop.orders", "3", "tea"))
	r := roles{p}
	r.runStreams()
	r.runSpring()
	r.runWorker()
	r.runPrometheus()
}

// galgoAs returns a command that signs in with a token, or as root without one.
func (r roles) galgoAs(token string, args ...string) *exec.Cmd {
	cmd := r.command(slices.Concat([]string{r.cluster.program}, args)...)
	cmd.Env = r.galgoEnv()
	if token != "" {
		cmd.Env = append(envWithoutSettings(), "GALGO_ADDRESS="+r.cluster.nodes[1].address("tls"), "GALGO_TOKEN="+token)
	}
	cmd.Env = append(cmd.Env, "GALGO_TLS_CA_FILE="+r.runner.authority.file)
	return cmd
}

// user creates a user with some roles, and returns its token.
func (r roles) user(name string, grants ...string) (token string) {
	r.execute("user", r.galgoAs("", "user", "create", name, "--no-password"))
	for _, grant := range grants {
		r.execute("grant", r.galgoAs("", append([]string{"user", "grant", name}, strings.Fields(grant)...)...))
	}
	return strings.TrimSpace(r.execute("token", r.galgoAs("", "token", "create", "ci", "1d", "--user", name, "--quiet")))
}

// signIn returns the properties of a Java client.
func (r roles) signIn(token string) []string {
	return []string{
		"security.protocol=SASL_SSL", "ssl.truststore.type=PEM", "ssl.truststore.location=" + r.runner.authority.file, "sasl.mechanism=PLAIN",
		fmt.Sprintf(`sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username="token" password=%q;`, token),
	}
}

func (r roles) runStreams() {
	token := r.user("totals", "consumer shop.orders --group totals", "producer shop.totals", "admin totals-* --transactional-id totals-*")
	properties := r.write("totals.properties", append(r.signIn(token),
		"application.id=totals", "bootstrap.servers="+r.galgo.bootstrap, "state.dir="+filepath.Join(r.dir, "totals"), "processing.guarantee=exactly_once_v2")...)
	streams := r.serve("totals", r.command(r.java("shop.Totals", properties)...))
	r.eventually("the totals are committed", func() error {
		records, _, err := r.galgo.read("shop.totals")
		if err != nil {
			return err
		}
		return sameLines(entries(latest(records)), []string{"bad=1", "tea=2"})
	})
	r.galgo.awaitCommits("totals", "shop.orders")
	r.wantNoRefusal(streams)
	r.report("Kafka Streams has counted with exactly_once_v2")
}

func (r roles) runSpring() {
	token := r.user("billing", "consumer shop.orders* --group billing*", "producer shop.orders*")
	r.write("application.properties", append(prefixed("spring.kafka.properties.", r.signIn(token)),
		"spring.kafka.bootstrap-servers="+r.galgo.bootstrap, "spring.kafka.consumer.auto-offset-reset=earliest")...)
	billing := r.serve("billing", r.command(r.java("shop.Billing")...))
	billing.await("the good orders are billed", "billed tea")
	billing.await("the bad order has passed the retry topics", "gave up bad")
	r.galgo.awaitValues("shop.orders-dlt", []string{"bad"})
	r.galgo.awaitCommits("billing", "shop.orders")
	r.wantNoRefusal(billing)
	r.report("Spring Boot has created its retry topics, and passed an order through them")
}

// wantNoRefusal ends a program. One that is refused some request may well go on without, and only log that.
func (r roles) wantNoRefusal(program *process) {
	program.kill()
	for line := range strings.Lines(program.output()) {
		if strings.Contains(line, "AuthorizationException") || strings.Contains(line, "AUTHORIZATION_FAILED") {
			r.failf("%s has a refusal: %s", filepath.Base(program.log), line)
		}
	}
}

func (r roles) runWorker() {
	token := r.user("mailer", "worker shop.orders --queue mail")
	output := r.execute("work", r.galgoAs(token, "work", "shop.orders", "--queue", "mail", "--drain", "--", "sh", "-c", `echo "job $JOB_KEY $(cat)"`))
	jobs := slices.DeleteFunc(strings.Split(output, "\n"), func(line string) bool { return !strings.HasPrefix(line, "job ") })
	r.check(sameLines(sorted(jobs), []string{"job 1 tea", "job 2 bad", "job 3 tea"}))
	r.report("a worker has created its queue, and done each job")
}

func (r roles) runPrometheus() {
	token, address := r.user("prometheus", "monitor"), freeport.Loopback(r.freePort())
	config := r.write("prometheus.yaml",
		"global: {scrape_interval: 1s}",
		"scrape_configs:",
		"  - job_name: galgo",
		"    scheme: https",
		fmt.Sprintf("    tls_config: {ca_file: %q}", r.runner.authority.file),
		fmt.Sprintf("    authorization: {credentials_file: %q}", r.write("prometheus.token", token)),
		fmt.Sprintf("    static_configs: [{targets: ['%s']}]", strings.Join(r.cluster.addresses("http", r.cluster.nodes[0]), "', '")))
	r.serve("prometheus", r.command("prometheus", "--config.file", config, "--storage.tsdb.path", "prometheus", "--web.listen-address", address))
	for _, query := range []string{
		`sum(up) == 3`,
		`galgo_consumer_group_lag_messages{topic="orders",consumer_group="billing"} == 0`,
		`sum(galgo_queue_accepted_messages_total{topic="orders",queue="mail"}) == 3`,
	} {
		r.eventually("Prometheus has "+query, func() error { return wantSeries(address, query) })
	}
	r.report("Prometheus has scraped each node, with the series of the group and the queue")
}

func wantSeries(prometheus, query string) error {
	response, err := http.Get("http://" + prometheus + "/api/v1/query?query=" + url.QueryEscape(query))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	var answer struct{ Data struct{ Result []any } }
	err = json.Unmarshal(body, &answer)
	if err != nil || len(answer.Data.Result) == 0 {
		return fmt.Errorf("it responds with %s", body)
	}
	return nil
}
