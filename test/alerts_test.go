//go:build linux

package test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

// prometheus is a real server that evaluates the shipped rules.
type prometheus struct {
	t       *testing.T
	address string
	ignored string // a pattern for the names of alerts
}

func startPrometheus(t *testing.T, targets []string) *prometheus {
	if _, err := exec.LookPath("prometheus"); err != nil && os.Getenv("TEST_PROMTOOL") != "required" {
		t.Skip(err)
	}
	dir, p := t.TempDir(), &prometheus{t, freeAddress(t), ofThisDisk}
	rules, err := filepath.Abs("../dist/monitoring/alerts.yaml")
	check(t, err)
	config := fmt.Sprintf("global: {scrape_interval: 1s, evaluation_interval: 1s}\nrule_files: [%q]\n"+
		"scrape_configs: [{job_name: galgo, static_configs: [{targets: ['%s']}]}]\n", rules, strings.Join(targets, "', '"))
	check(t, os.WriteFile(dir+"/prometheus.yaml", []byte(config), 0o600))
	cmd := exec.CommandContext(t.Context(), "prometheus", "--config.file", dir+"/prometheus.yaml", "--storage.tsdb.path", dir, "--web.listen-address", p.address, "--log.level=error")
	cmd.Stderr = t.Output()
	check(t, cmd.Start())
	t.Cleanup(func() { cmd.Wait() })
	return p
}

// query returns a label of each series of the result, which is empty while the server starts.
func (p *prometheus) query(expression, label string) (values []string) {
	response, err := http.Get("http://" + p.address + "/api/v1/query?query=" + url.QueryEscape(expression))
	if err != nil {
		return nil
	}
	defer response.Body.Close()
	var body struct {
		Data struct {
			Result []struct{ Metric map[string]string }
		}
	}
	json.NewDecoder(response.Body).Decode(&body)
	for _, series := range body.Data.Result {
		values = append(values, series.Metric[label])
	}
	slices.Sort(values)
	return slices.Compact(values)
}

// ofThisDisk are the alerts about the disk of this machine, which may well be true.
const ofThisDisk = "GalgoDiskFillsUp|GalgoSlowSyncs"

func (p *prometheus) alerts() string { return fmt.Sprintf("ALERTS{alertname!~%q}", p.ignored) }

// await waits until at least these alerts are active. Pending ones count; dist/monitoring/alerts_test.yaml tests when they fire.
func (p *prometheus) await(alerts ...string) {
	p.t.Helper()
	until(p.t, fmt.Sprint("there are the alerts ", alerts), func() bool {
		active := p.query(p.alerts(), "alertname")
		return !slices.ContainsFunc(alerts, func(alert string) bool { return !slices.Contains(active, alert) })
	})
}

// awaitCalm waits until some nodes were scraped for a while, and no rule has matched in that time. An alert fires only if its rule
// matches for a minute or more without a break.
func (p *prometheus) awaitCalm(nodes int) {
	p.t.Helper()
	var last []string
	until(p.t, "no alert is active", func() bool {
		active := p.query(`last_over_time(`+p.alerts()+`[3s])`, "alertname")
		if !slices.Equal(active, last) {
			p.t.Log("active:", active)
		}
		last = active
		scraped := p.query(`up == 1 and up offset 5s == 1`, "instance")
		return len(scraped) == nodes && len(p.query(`absent(last_over_time(`+p.alerts()+`[3s]))`, "")) == 1
	})
}

// watch gives each node an address for its metrics, and starts a Prometheus that scrapes them.
func (f fleet) watch(t *testing.T) *prometheus {
	var targets []string
	for _, s := range f {
		targets = append(targets, freeAddress(t))
		s.env = append(s.env, "GALGO_ADMIN_ADDRESS="+targets[len(targets)-1])
	}
	return startPrometheus(t, targets)
}

func TestAlertsOfARealCluster(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	store := filepath.Join(t.TempDir(), "store")
	check(t, os.Mkdir(store, 0o700))
	f := newFleet(t, 3, "GALGO_STORE_URL=file://"+store, "GALGO_BACKUP_INTERVAL=10s")
	p := f.watch(t)
	f.start()
	p.awaitCalm(3)

	createTopic(t, f.dial(0), 2)
	f.eventually(0, "topic create s.jobs", "")
	f.eventually(0, "queue create s.jobs q --attempts 1", "")
	l := f.producers(t)
	l.awaitMore(2000)
	f.eventually(1, "consume s.t --group g --to end", "numbered")
	p.awaitCalm(3)
	l.end()

	f.eventually(0, "produce s.jobs job", "")
	f.run(0, "work s.jobs --queue q --drain -- false")
	p.await("GalgoDeadLetters")
	f.eventually(0, "queue delete s.jobs q --force --yes", "")

	check(t, os.Rename(store, store+".away"))
	check(t, os.WriteFile(store, nil, 0o600))
	p.await("GalgoBackupsFailing")
	check(t, os.Remove(store))
	check(t, os.Rename(store+".away", store))
	f.eventually(0, "backup create", "")

	f[2].kill()
	p.await("GalgoDown", "GalgoPeerDown", "GalgoUnderReplicated")
	f[1].kill()
	p.await("GalgoNoPrimary")
	f[1].launch()
	f[2].launch()
	f.eventually(1, "produce s.jobs resumed", "")
	f.eventually(2, "consume s.jobs --to end", "resumed")
	// These rules look back for 5 and 15 minutes, and so still see the outage.
	p.ignored += "|GalgoRequestsFail|GalgoFrequentElections"
	p.awaitCalm(3)
}

// A node whose disk is full declines messages, and so falls behind the others.
func TestAlertsOfAFullDisk(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f, disk := newFleet(t, 3), newFilesystem(t, "ext4", 200<<20)
	disk.host(f[2])
	p := f.watch(t)
	f.start()
	c := f.dial(0)
	createTopic(t, c, 1)
	p.awaitCalm(3)

	until(t, "the rules match the full node", func() bool {
		disk.fill()
		sendBulk(t.Context(), c, 5)
		return len(p.query(`ALERTS{alertname=~"GalgoDiskFull|GalgoReplicaBehind|GalgoUnderReplicated"}`, "alertname")) == 3
	})
	full := p.query(`ALERTS{alertname="GalgoDiskFull"}`, "instance")
	if len(full) != 1 {
		t.Errorf("the disk of one node is full, and the alert names %v", full)
	}

	disk.freeSpace()
	p.ignored += "|GalgoRequestsFail|GalgoCheckpointsFail|GalgoFrequentElections|GalgoLogRecordsDropped" // They look back for minutes.
	p.awaitCalm(3)
}

func TestAlertsOfCorruption(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := newFleet(t, 3, "GALGO_DATA_MAINTENANCE_SCRUB_INTERVAL=2s")
	p := f.watch(t)
	f.start()
	createTopic(t, f.dial(0), 1)
	f.sendMarked(t, 0, 10)
	p.awaitCalm(3)
	corrupt := func(nodes fleet, message int) {
		for _, s := range nodes {
			s.stop()
			s.corruptNewest("groups/*/*.log", markedPayload(message), func(content []byte, at int) { content[at] ^= 1 })
		}
		nodes.start()
	}

	corrupt(f[:1], 2)
	p.await("GalgoDamageMended")
	p.ignored += "|GalgoDamageMended|GalgoFrequentElections|GalgoRequestsFail" // The restart may have caused the last two.
	p.awaitCalm(3)

	corrupt(f, 5) // No node has a copy of it then.
	p.await("GalgoDamageNotMended")
}
