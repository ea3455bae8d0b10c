// Client runs the scenario with Apache Iggy's Go client. The package comment of test/clients
// describes its arguments and output.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	iggycli "github.com/apache/iggy/foreign/go/client"
	"github.com/apache/iggy/foreign/go/client/tcp"
	iggcon "github.com/apache/iggy/foreign/go/contracts"
)

type facts = map[string]any

var (
	addresses = strings.Split(os.Args[1], ",")
	transport = os.Args[2]

	reader  = iggcon.NewSingleConsumer(must(iggcon.NewIdentifier(uint32(1))))
	members = id("members")
	counted = must(iggcon.NewHeaderKeyString("number"))
)

var steps = map[string]func() facts{
	"login": login, "create": createBoth, "send": sendAndRead, "poll": pollEachWay, "offsets": storeOffsets,
	"recreate": recreate, "errors": askForMissing, "feed": feed, "member": member, "write": write, "read": read,
}

func main() {
	for _, step := range os.Args[3:] {
		seen, err := attempt(steps[step])
		if err != nil {
			seen = facts{"error": err.Error()}
		}
		seen["step"] = step
		report(seen)
	}
}

func report(seen facts) { fmt.Println(string(must(json.Marshal(seen)))) }

// must and check panic with an error, and attempt returns it.
func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func attempt[T any](f func() T) (v T, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%v", r)
		}
	}()
	return f(), nil
}

func id(name string) iggcon.Identifier { return must(iggcon.NewIdentifier(name)) }

func connect(address string) iggcon.Client {
	options := []tcp.Option{tcp.WithServerAddress(address)}
	if transport == "tls" {
		options = append(options, tcp.WithTLS(tcp.WithTLSDomain("localhost"), tcp.WithTLSCAFile(os.Getenv("CLIENT_CA"))))
	}
	c := must(iggycli.NewIggyClient(iggycli.WithTcp(options...)))
	must(c.LoginUser("iggy", "iggy"))
	return c
}

// connectOrGiveUp has a timeout, because the SDK dials an address for ever, and its node may have left the cluster.
func connectOrGiveUp(address string) iggcon.Client {
	var c iggcon.Client
	done := make(chan error, 1)
	go func() {
		var err error
		c, err = attempt(func() iggcon.Client { return connect(address) })
		done <- err
	}()
	select {
	case err := <-done:
		check(err)
		return c
	case <-time.After(5 * time.Second):
		panic("no connection to " + address)
	}
}

// A stream and its only topic have one name.

func create(c iggcon.Client, name string, partitions uint32) {
	must(c.CreateStream(name))
	createTopic(c, name, name, partitions)
}

func createTopic(c iggcon.Client, stream, name string, partitions uint32) *iggcon.TopicDetails {
	return must(c.CreateTopic(id(stream), name, partitions, iggcon.CompressionAlgorithmNone, 0, 0, nil))
}

func send(c iggcon.Client, name string, to iggcon.Partitioning, first, count int) {
	var messages []iggcon.IggyMessage
	for n := first; n < first+count; n++ {
		text := []byte(strconv.Itoa(n))
		headers := iggcon.WithUserHeaders([]iggcon.HeaderEntry{{Key: counted, Value: iggcon.HeaderValue{Kind: iggcon.String, Value: text}}})
		messages = append(messages, must(iggcon.NewIggyMessage(text, headers)))
	}
	check(c.SendMessages(id(name), id(name), to, messages))
}

func poll(c iggcon.Client, name string, partition uint32, strategy iggcon.PollingStrategy, count uint32, commit bool) []iggcon.IggyMessage {
	return must(c.PollMessages(id(name), id(name), reader, strategy, count, commit, &partition)).Messages
}

func number(m iggcon.IggyMessage) int { return must(strconv.Atoi(string(m.Payload))) }

func numbers(messages []iggcon.IggyMessage) []int {
	all := []int{}
	for _, m := range messages {
		all = append(all, number(m))
	}
	return all
}

func login() facts {
	check(connect(addresses[0]).Ping())
	return facts{}
}

func createBoth() facts {
	c := connect(addresses[0])
	create(c, "created", 3)
	stream, topic := must(c.GetStream(id("created"))), must(c.GetTopic(id("created"), id("created")))
	return facts{"stream": stream.Name, "topic": topic.Name, "partitions": topic.PartitionsCount}
}

func sendAndRead() facts {
	c := connect(addresses[0])
	create(c, "sent", 3)
	for batch := range 100 {
		send(c, "sent", must(iggcon.EntityIdString(fmt.Sprint("key-", batch%6))), batch*100, 100)
	}
	var partitions [][]int
	headers := 0
	for partition := range uint32(3) {
		read := []int{}
		for {
			messages := poll(c, "sent", partition, iggcon.OffsetPollingStrategy(uint64(len(read))), 1000, false)
			if len(messages) == 0 {
				break
			}
			read = append(read, numbers(messages)...)
			for _, m := range messages {
				if h := must(iggcon.DeserializeHeaders(m.UserHeaders)); len(h) == 1 && string(h[0].Key.Value) == "number" && string(h[0].Value.Value) == string(m.Payload) {
					headers++
				}
			}
		}
		partitions = append(partitions, read)
	}
	return facts{"partitions": partitions, "headers": headers}
}

func pollEachWay() facts {
	c := connect(addresses[0])
	create(c, "polled", 1)
	for first := 0; first < 100; first += 10 {
		send(c, "polled", iggcon.PartitionId(0), first, 10)
	}
	fiftieth := poll(c, "polled", 0, iggcon.OffsetPollingStrategy(50), 1, false)[0].Header.Timestamp
	ten := func(strategy iggcon.PollingStrategy, commit bool) []int {
		return numbers(poll(c, "polled", 0, strategy, 10, commit))
	}
	return facts{
		"offset":     ten(iggcon.OffsetPollingStrategy(40), false),
		"time":       ten(iggcon.TimestampPollingStrategy(fiftieth), false),
		"first":      ten(iggcon.FirstPollingStrategy(), false),
		"last":       ten(iggcon.LastPollingStrategy(), false),
		"next":       ten(iggcon.NextPollingStrategy(), true),
		"next again": ten(iggcon.NextPollingStrategy(), true),
	}
}

func storeOffsets() facts {
	c := connect(addresses[0])
	create(c, "stored", 1)
	send(c, "stored", iggcon.PartitionId(0), 0, 100)
	topic, partition := id("stored"), uint32(0)
	check(c.StoreConsumerOffset(reader, topic, topic, 41, &partition))
	stored := must(c.GetConsumerOffset(reader, topic, topic, &partition)).StoredOffset
	next := number(poll(c, "stored", 0, iggcon.NextPollingStrategy(), 1, false)[0])
	check(c.DeleteConsumerOffset(reader, topic, topic, &partition))
	return facts{"stored": stored, "next": next, "deleted": must(c.GetConsumerOffset(reader, topic, topic, &partition)) == nil}
}

func recreate() facts {
	c := connect(addresses[0])
	create(c, "again", 1)
	send(c, "again", iggcon.PartitionId(0), 0, 10)
	check(c.DeleteTopic(id("again"), id("again")))
	check(c.DeleteStream(id("again")))
	_, err := c.GetStream(id("again"))
	create(c, "again", 1)
	send(c, "again", iggcon.PartitionId(0), 7, 1)
	messages := poll(c, "again", 0, iggcon.FirstPollingStrategy(), 10, false)
	offsets := []uint64{}
	for _, m := range messages {
		offsets = append(offsets, m.Header.Offset)
	}
	return facts{"gone": err != nil, "offsets": offsets, "numbers": numbers(messages)}
}

func askForMissing() facts {
	c := connect(addresses[0])
	create(c, "there", 1)
	answers := map[string]string{}
	for question, ask := range map[string]func() any{
		"get stream":        func() any { return must(c.GetStream(id("missing"))) },
		"get topic":         func() any { return must(c.GetTopic(id("there"), id("missing"))) },
		"create topic":      func() any { return createTopic(c, "missing", "missing", 1) },
		"send to stream":    func() any { send(c, "missing", iggcon.PartitionId(0), 1, 1); return "sent" },
		"send to partition": func() any { send(c, "there", iggcon.PartitionId(5), 1, 1); return "sent" },
		"poll stream":       func() any { return poll(c, "missing", 0, iggcon.FirstPollingStrategy(), 1, false) },
		"poll partition":    func() any { return poll(c, "there", 5, iggcon.FirstPollingStrategy(), 1, false) },
		"delete stream":     func() any { check(c.DeleteStream(id("missing"))); return "deleted" },
		"delete topic":      func() any { check(c.DeleteTopic(id("there"), id("missing"))); return "deleted" },
	} {
		answer, err := attempt(ask)
		if answers[question] = fmt.Sprint(answer); err != nil {
			answers[question] = err.Error()
		}
	}
	return facts{"answers": answers}
}

// feed sends 100 messages to each of four partitions, with numbers that follow those in the topic.
func feed() facts {
	c := connect(addresses[0])
	if _, err := c.GetStream(id("shared")); err != nil {
		create(c, "shared", 4)
	}
	first := int(must(c.GetTopic(id("shared"), id("shared"))).MessagesCount)
	for partition := range 4 {
		send(c, "shared", iggcon.PartitionId(uint32(partition)), first+100*partition, 100)
	}
	return facts{"sent": first + 400}
}

// member reads as a member of a group, for ever.
func member() facts {
	c, topic := connect(addresses[0]), id("shared")
	if _, err := c.GetConsumerGroup(topic, topic, members); err != nil {
		must(c.CreateConsumerGroup(topic, topic, "members"))
	}
	check(c.JoinConsumerGroup(topic, topic, members))
	for {
		polled := must(c.PollMessages(topic, topic, iggcon.NewGroupConsumer(members), iggcon.NextPollingStrategy(), 10, true, nil))
		if len(polled.Messages) > 0 {
			report(facts{"read": numbers(polled.Messages)})
		}
	}
}

// write sends until it is killed. It resends unacknowledged batches, to another node if there is
// one.
func write() facts {
	c := connect(addresses[0])
	create(c, "written", 1)
	for first, at := 0, 1; ; {
		_, err := attempt(func() any {
			if c == nil {
				c = connectOrGiveUp(addresses[at%len(addresses)])
			}
			send(c, "written", iggcon.PartitionId(0), first, 10)
			return nil
		})
		if err != nil {
			failed(err)
			c = nil
			at++
			continue
		}
		first += 10
		report(facts{"acked": first})
	}
}

// read reads everything that is written, for ever.
func read() facts {
	var c iggcon.Client
	for offset, at := uint64(0), 0; ; {
		messages, err := attempt(func() []iggcon.IggyMessage {
			if c == nil {
				c = connect(addresses[at%len(addresses)])
			}
			return poll(c, "written", 0, iggcon.OffsetPollingStrategy(offset), 100, false)
		})
		if err != nil {
			failed(err)
			c = nil
			at++
		} else if len(messages) > 0 {
			offset = messages[len(messages)-1].Header.Offset + 1
			report(facts{"read": numbers(messages)})
		}
	}
}

func failed(err error) {
	report(facts{"failed": err.Error()})
	time.Sleep(100 * time.Millisecond)
}
