//go:build linux

package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"galgo/internal/sys/freeport"
)

// worker is a distributed worker of Kafka Connect. Its connector "source" sends the lines of a file to the topic "lines",
// and "sink" writes them to another file.
type worker struct {
	*programRun
	process    *process
	url        string
	properties string
	lines      []string // of the source's file
}

// object is a JSON object.
type object = map[string]any

var workerTopics = []string{"connect-configs", "connect-offsets", "connect-status"}

func (p *programRun) startWorker(more ...string) *worker {
	w := &worker{programRun: p, url: "http://" + freeport.Loopback(p.freePort())}
	w.properties = p.write("worker.properties", slices.Concat([]string{
		"bootstrap.servers=" + p.galgo.bootstrap, "listeners=" + w.url, "group.id=workers",
		"config.storage.topic=connect-configs", "offset.storage.topic=connect-offsets", "status.storage.topic=connect-status",
		"config.storage.replication.factor=-1", "offset.storage.replication.factor=-1", "status.storage.replication.factor=-1",
		"key.converter=org.apache.kafka.connect.storage.StringConverter", "value.converter=org.apache.kafka.connect.storage.StringConverter",
		"plugin.discovery=service_load", "offset.flush.interval.ms=200", "scheduled.rebalance.max.delay.ms=0",
		"session.timeout.ms=6000", "heartbeat.interval.ms=500", "consumer.session.timeout.ms=6000", "consumer.heartbeat.interval.ms=500",
	}, prefixed("config.storage.", compactSoon), prefixed("offset.storage.", compactSoon), prefixed("status.storage.", compactSoon), more)...)
	w.startProcess()
	return w
}

func (w *worker) startProcess() {
	w.process = w.serve("worker", w.command(w.java("org.apache.kafka.connect.cli.ConnectDistributed", w.properties)...))
	w.call("GET", "/health", nil)
}

// request makes one request of the REST API, and decodes its response into result unless that is nil.
func (w *worker) request(method, path string, body object, result any) error {
	var text []byte
	if body != nil {
		text, _ = json.Marshal(body) // it has only strings, numbers and containers
	}
	req, err := http.NewRequestWithContext(w.ctx, method, w.url+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if text, err = io.ReadAll(response.Body); response.StatusCode >= 300 {
		return fmt.Errorf("%s: %s", response.Status, text)
	}
	if err != nil || result == nil {
		return err
	}
	return json.Unmarshal(text, result)
}

// call retries a request, because a worker refuses them while it starts or rebalances.
func (w *worker) call(method, path string, body object) {
	w.eventually(method+" "+path+" succeeds", func() error { return w.request(method, path, body, nil) })
}

func (w *worker) configure(connector string, config object) {
	w.call("PUT", "/connectors/"+connector+"/config", config)
}

func (w *worker) sourceConfig() object {
	return object{"connector.class": "FileStreamSource", "file": filepath.Join(w.dir, "source.txt"), "topic": "lines"}
}

func (w *worker) sinkConfig() object {
	return object{"connector.class": "FileStreamSink", "file": filepath.Join(w.dir, "sink.txt"), "topics": "lines"}
}

// awaitState waits until a connector has this state and this many tasks, all of which run.
func (w *worker) awaitState(connector, state string, tasks int) {
	w.eventually(connector+" is "+state, func() error {
		var status struct {
			Connector struct{ State string }
			Tasks     []struct{ State, Trace string }
		}
		err := w.request("GET", "/connectors/"+connector+"/status", nil, &status)
		for _, task := range status.Tasks {
			if task.State != "RUNNING" {
				return fmt.Errorf("a task is %s\n%s", task.State, task.Trace)
			}
		}
		if err == nil && (status.Connector.State != state || len(status.Tasks) != tasks) {
			err = fmt.Errorf("its status is %+v", status)
		}
		return err
	})
}

// awaitOffset waits until a field of a connector's only offset has a value.
func (w *worker) awaitOffset(connector, field string, want int64) {
	w.eventually(connector+" has stored its offset", func() error {
		var stored struct {
			Offsets []struct{ Offset map[string]json.RawMessage }
		}
		err := w.request("GET", "/connectors/"+connector+"/offsets", nil, &stored)
		if err == nil && (len(stored.Offsets) != 1 || string(stored.Offsets[0].Offset[field]) != fmt.Sprint(want)) {
			err = fmt.Errorf("it has %s, want %s %d", stored.Offsets, field, want)
		}
		return err
	})
}

// appendLines adds to the source's file.
func (w *worker) appendLines(lines ...string) {
	f, err := os.OpenFile(filepath.Join(w.dir, "source.txt"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	w.check(err)
	_, err = f.WriteString(strings.Join(lines, "\n") + "\n")
	w.check(errors.Join(err, f.Close()))
	w.lines = append(w.lines, lines...)
}

// appendNumbers adds n lines, each with its number.
func (w *worker) appendNumbers(n int) (lines []string) {
	for i := range n {
		lines = append(lines, fmt.Sprint(len(w.lines)+i))
	}
	w.appendLines(lines...)
	return lines
}

// awaitSink waits until the sink's file has exactly these lines.
func (w *worker) awaitSink(want []string) {
	w.eventually("the sink has the right lines", func() error {
		text, err := os.ReadFile(filepath.Join(w.dir, "sink.txt"))
		return cmp.Or(err, sameLines(strings.Fields(string(text)), want))
	})
}

// awaitStoredOffsets waits until source and sink have stored that they are done. Connect repeats what it has not
// stored, so only then may the worker be killed.
func (w *worker) awaitStoredOffsets() {
	w.awaitOffset("source", "position", int64(len(strings.Join(w.lines, "\n"))+1))
	w.awaitOffset("sink", "kafka_offset", int64(len(w.lines)))
}
