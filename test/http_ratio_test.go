//go:build linux

package test

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/protocol/iggy/wire"
)

// These benchmarks compare the HTTP API of Apache Iggy with TCP at one server, in turns. They measure the server: on both
// sides a client has its request ready and one in flight, and reads the response without decoding it.
// Run: go test ./test -run '^$' -bench HTTPAgainstTCP -benchtime 1x

// 32 producers send durable batches of 100 messages to one partition.
func BenchmarkHTTPAgainstTCPSend(b *testing.B) {
	const producers, count = 32, 100
	for _, size := range []int{100, 1024} {
		b.Run(fmt.Sprintf("payload=%d", size), func(b *testing.B) {
			payload, id := make([]byte, size), galgo.NamedID("send")
			records, err := batch.Append(nil, slices.Repeat([]galgo.Message{{Payload: payload}}, count))
			if err != nil {
				b.Fatal(err)
			}
			frame := wire.SendMessagesRequest{Stream: id, Topic: id, Partitioning: galgo.ToPartition(0), MessagesCount: count, Batch: records}.Append(nil)
			messages := slices.Repeat([]string{`{"id":0,"payload":"` + base64.StdEncoding.EncodeToString(payload) + `"}`}, count)
			body := `{"partitioning":{"kind":"partition_id","value":"AAAAAA=="},"messages":[` + strings.Join(messages, ",") + `]}`
			for b.Loop() {
				s := newHTTPBench(b)
				s.createTopic(b, id.Name)
				var overHTTP, overTCP []exchange
				for range producers {
					overTCP = append(overTCP, s.overTCP(wire.RequestHeader{Operation: wire.OperationSendMessages}, frame))
				}
				for range producers { // after the logins: the server closes a new connection that stays silent
					overHTTP = append(overHTTP, s.overHTTP("POST /streams/send/topics/send/messages", body))
				}
				s.compare(overHTTP, overTCP, 512<<20/len(records)/producers, 1)
			}
		})
	}
}

// One consumer polls 1,024 messages of 1 KiB from memory.
func BenchmarkHTTPAgainstTCPPoll(b *testing.B) {
	id := galgo.NamedID("poll")
	frame := wire.PollMessagesRequest{Strategy: galgo.FromFirst(), Count: 1024}
	frame.Consumer, frame.Stream, frame.Topic = galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, id, id
	for b.Loop() {
		s := newHTTPBench(b, "GALGO_PARTITION_TAIL_BYTES=64 MiB")
		s.produce(b, id.Name, 2*batchSize, 1)
		overHTTP := s.overHTTP("GET /streams/poll/topics/poll/messages?kind=first&count=1024", "")
		overTCP := s.overTCP(wire.RequestHeader{Operation: wire.OperationNonReplicated, Command: wire.CommandPollMessages}, frame.Append(nil))
		s.compare([]exchange{overHTTP}, []exchange{overTCP}, 2000, 1<<20)
	}
}

// exchange sends a request and returns the length of the response body.
type exchange func() (int64, error)

type httpBench struct {
	*benchProcess
	b           *testing.B
	host, token string
}

func newHTTPBench(b *testing.B, env ...string) *httpBench {
	s := &httpBench{b: b, host: freeAddress(b)}
	s.benchProcess = benchServer(b, append(env, "GALGO_HTTP_ADDRESS="+s.host)...)
	s.connect(b) // once it serves, all its listeners are open
	answer, err := http.Post("http://"+s.host+"/users/login", "application/json", strings.NewReader(`{"username":"iggy","password":"iggy"}`))
	if err != nil {
		b.Fatal(err)
	}
	defer answer.Body.Close()
	var login struct {
		AccessToken struct{ Token string } `json:"access_token"`
	}
	if err := json.NewDecoder(answer.Body).Decode(&login); err != nil {
		b.Fatal(err)
	}
	s.token = login.AccessToken.Token
	return s
}

func (s *httpBench) overHTTP(line, body string) exchange {
	conn, err := net.Dial("tcp", s.host)
	if err != nil {
		s.b.Fatal(err)
	}
	request := fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s",
		line, s.host, s.token, len(body), body)
	return s.over(conn, request, func(r *bufio.Reader) (io.Reader, error) {
		answer, err := http.ReadResponse(r, nil)
		if err != nil || answer.StatusCode > http.StatusCreated {
			return nil, fmt.Errorf("%s: %v, %v", line, answer, err)
		}
		return answer.Body, nil
	})
}

func (s *httpBench) overTCP(h wire.RequestHeader, body []byte) exchange {
	c, err := dialRaw(s.address)
	if err != nil {
		s.b.Fatal(err)
	}
	h.Client, h.Session, h.Request = c.id, c.session, c.request
	head := make([]byte, wire.HeaderSize)
	return s.over(c.conn, h.AppendFrame(nil, body), func(r *bufio.Reader) (io.Reader, error) {
		if _, err := io.ReadFull(r, head); err != nil {
			return nil, err
		}
		reply, err := wire.DecodeReplyHeader(head)
		if err != nil || reply.Status != 0 {
			return nil, fmt.Errorf("%v: status %d, %v", h.Operation, reply.Status, err)
		}
		return io.LimitReader(r, int64(reply.Size-wire.HeaderSize)), nil
	})
}

func (s *httpBench) over(conn net.Conn, request []byte, readHead func(*bufio.Reader) (body io.Reader, err error)) exchange {
	s.b.Cleanup(func() { conn.Close() })
	r, buffer := bufio.NewReader(conn), make([]byte, 2<<20)
	return func() (int64, error) {
		if _, err := conn.Write(request); err != nil {
			return 0, err
		}
		body, err := readHead(r)
		if err != nil {
			return 0, err
		}
		n, err := io.ReadFull(body, buffer) // a client has the whole response in memory
		if err == io.ErrUnexpectedEOF {
			err = nil
		}
		return int64(n), err
	}
}

// compare reports medians of the pairs: requests a second, the server's CPU time for a request, and their ratios.
func (s *httpBench) compare(overHTTP, overTCP []exchange, rounds int, answerMin int64) {
	defer s.kill()
	figures := map[string][]float64{}
	for pair := range 1 + pairs {
		httpRate, httpCPU := s.measure(overHTTP, rounds, answerMin)
		tcpRate, tcpCPU := s.measure(overTCP, rounds, answerMin)
		if pair == 0 {
			continue // it warms the server up
		}
		for unit, v := range map[string]float64{
			"http-req/s": httpRate, "tcp-req/s": tcpRate, "rate-ratio": httpRate / tcpRate, "http-cpu-µs": httpCPU, "tcp-cpu-µs": tcpCPU, "cpu-ratio": httpCPU / tcpCPU,
		} {
			figures[unit] = append(figures[unit], v)
		}
	}
	for unit, all := range figures {
		slices.Sort(all)
		s.b.ReportMetric(all[len(all)/2], unit)
	}
	s.b.ReportMetric(0, "ns/op")
}

func (s *httpBench) measure(clients []exchange, rounds int, answerMin int64) (perSecond, cpuMicroseconds float64) {
	var wg sync.WaitGroup
	before, start := cpuTime(s.b, s.cmd), time.Now()
	for _, ask := range clients {
		wg.Go(func() {
			for range rounds {
				if n, err := ask(); err != nil || n < answerMin {
					s.b.Errorf("an answer of %d bytes: %v", n, err)
					return
				}
			}
		})
	}
	wg.Wait()
	requests := float64(rounds * len(clients))
	return requests / time.Since(start).Seconds(), float64((cpuTime(s.b, s.cmd) - before).Microseconds()) / requests
}
