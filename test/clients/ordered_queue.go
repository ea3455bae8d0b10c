//go:build linux

package main

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"galgo/client"
)

// orderedSenders are the programs in kafka/ordered. Each takes an address, jobs such as key-3:1 with commas between them, and
// topics. It sends each job to each topic under its key, waits for the result, and prints "refused TOPIC WHY" for a failure.
var orderedSenders = &published{
	language: "ordered-senders", version: "4.4.0", kafka: "ordered",
	build: slices.Concat(mavenBuild, [][]string{
		{pythonForIggy, "-m", "venv", "."}, {"bin/pip", "install", "--quiet", "confluent-kafka==2.16.2", "apache-iggy==0.9.0"},
		{"npm", "install", "--no-audit", "--no-fund", "kafkajs@2.2.4"},
	}),
}

const (
	orderedKeys = 20
	// jobsInTurn is how many jobs of each key a sender has in its turn.
	jobsInTurn = 2
)

// jobSender is a kind of client at its defaults.
type jobSender struct {
	name string
	// follows is set for galgo's own tools, which take the hash that a topic's keys have.
	follows bool
	// send returns the lines about refusals.
	send func(to *node, jobs, topics []string) string
}

func jobSenders(p *programRun) []jobSender {
	program := func(name, transport string, command ...string) jobSender {
		return jobSender{name: name, send: func(to *node, jobs, topics []string) string {
			return p.execute(name, p.command(slices.Concat(command, []string{to.address(transport), strings.Join(jobs, ",")}, topics)...))
		}}
	}
	in := func(name string) string { return filepath.Join(orderedSenders.dir, name) }
	return []jobSender{
		program("confluent", "sasl", in("bin/python"), in("send.py"), "confluent-kafka"),
		program("kafkajs", "sasl", "node", in("send.js")),
		program("java", "sasl", p.java("Send")...),
		program("iggy", "tcp", in("bin/python"), in("send.py"), "apache-iggy"),
		{"http", true, p.postJobs},
		{"produce", true, p.produceJobs},
	}
}

func keyOfJob(job string) string {
	key, _, _ := strings.Cut(job, ":")
	return key
}

func (p *programRun) postJobs(to *node, jobs, topics []string) (refusals string) {
	for _, topic := range topics {
		for _, job := range jobs {
			url := fmt.Sprintf("http://iggy:iggy@%s/v1/topics/%s/payloads?key=%s", to.address("http"), topic, keyOfJob(job))
			response, err := http.Post(url, "text/plain", strings.NewReader(job))
			p.check(err)
			body, err := io.ReadAll(response.Body)
			response.Body.Close()
			p.check(err)
			if response.StatusCode != http.StatusOK {
				refusals += fmt.Sprintf("refused %s %s\n", topic, body)
			}
		}
	}
	return refusals
}

// produceJobs ends the scenario at a refusal.
func (p *programRun) produceJobs(to *node, jobs, topics []string) string {
	var lines strings.Builder
	for _, job := range jobs {
		fmt.Fprintf(&lines, "%s=%s\n", keyOfJob(job), job)
	}
	for _, topic := range topics {
		cmd := p.command(p.cluster.program, "produce", topic, "--key-separator", "=")
		cmd.Env, cmd.Stdin = append(p.galgoEnv(), "GALGO_ADDRESS="+to.address("tcp")), strings.NewReader(lines.String())
		p.execute("produce", cmd)
	}
	return ""
}

// runOrderedQueue gives each ordered pair of senders a topic with an ordered queue, to which they send one after the other,
// through different nodes. A sender that is alone has both turns.
func runOrderedQueue(p *programRun, nodes int) {
	p.startCluster(nodes, "http", "GALGO_KAFKA_ANONYMOUS_USER=iggy")
	senders := jobSenders(p)
	topicOf := func(first, second jobSender) string { return "jobs." + first.name + "-then-" + second.name }
	for _, first := range senders {
		for _, second := range senders {
			_, err := p.cluster.own.Admin().CreateTopic(p.ctx, client.TopicSpec{Name: topicOf(first, second), Partitions: 3})
			p.check(err)
			_, err = p.cluster.own.Queue(topicOf(first, second), "work").Create(p.ctx, client.Position{}, client.QueueOptions{Ordered: new(true)})
			p.check(err)
		}
	}
	var output string
	for turn := range 2 {
		var jobs []string
		for n := range jobsInTurn * orderedKeys {
			jobs = append(jobs, fmt.Sprintf("key-%d:%d", n%orderedKeys, turn*jobsInTurn+n/orderedKeys))
		}
		for i, s := range senders {
			var topics []string
			for _, other := range senders {
				topics = append(topics, [...]string{topicOf(s, other), topicOf(other, s)}[turn])
			}
			said := s.send(p.cluster.nodes[(i+turn)%nodes], jobs, topics)
			if output += said; turn == 0 && strings.Contains(said, "refused jobs.") {
				p.failf("%s is refused as the first sender:\n%s", s.name, said)
			}
		}
	}
	for _, first := range senders {
		var cells []string
		for _, second := range senders {
			topic := topicOf(first, second)
			refused := strings.Count(output, "refused "+topic+" ")
			if refused > 0 && (first.name == second.name || second.follows) {
				p.failf("%d jobs for %s are refused:\n%s", refused, topic, output)
			}
			p.workInOrder(topic, 2*jobsInTurn*orderedKeys-refused)
			cells = append(cells, fmt.Sprintf("%s %d", second.name, refused))
		}
		p.report("in order; refused of %d after %s: %s", jobsInTurn*orderedKeys, first.name, strings.Join(cells, ", "))
	}
}

// workInOrder holds all jobs that the queue gives out before it accepts any. So a job that could overtake another does.
func (p *programRun) workInOrder(topic string, jobs int) {
	queue, last := p.cluster.own.Queue(topic, "work"), map[string]string{}
	for deadline := time.Now().Add(conditionMax); jobs > 0; {
		var held []client.Delivery
		for wait := time.Second; ; wait = 0 {
			got, err := queue.Receive(p.ctx, client.ReceiveOptions{Max: jobs, Wait: wait})
			if p.check(err); len(got) == 0 {
				break
			}
			held = append(held, got...)
		}
		running := map[string]bool{}
		for _, d := range held {
			job := string(d.Value)
			key := keyOfJob(job)
			if running[key] || job <= last[key] {
				p.failf("%s: job %s runs beside or after %s", topic, job, last[key])
			}
			running[key], last[key] = true, job
		}
		if jobs -= len(held); len(held) > 0 {
			p.check(queue.Acknowledge(p.ctx, client.AckAll(held, client.AckAccept)))
		} else if time.Now().After(deadline) {
			p.failf("%s: %d jobs are missing", topic, jobs)
		}
	}
}
