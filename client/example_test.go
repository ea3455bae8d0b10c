package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/client/galgotest"
)

// address is where the node of the examples listens: 127.0.0.1:8090 if you start
// one with galgo server.
var address string

// TestMain starts the node. It has a stream "shop" with a topic for each example.
func TestMain(m *testing.M) {
	addr, stop, err := galgotest.Open()
	if err != nil {
		log.Fatal(err)
	}
	address = addr
	if err := createTopics("orders", "payments", "parcels"); err != nil {
		log.Fatal(err)
	}
	status := m.Run()
	if err := stop(); err != nil {
		log.Fatal(err)
	}
	os.Exit(status)
}

func createTopics(names ...string) error {
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		return err
	}
	defer c.Close()
	if _, err := c.CreateStream(ctx, "shop"); err != nil {
		return err
	}
	for _, name := range names {
		if _, err := c.CreateTopic(ctx, galgo.NamedID("shop"), client.TopicSpec{Name: name, Partitions: 1}); err != nil {
			return err
		}
	}
	return nil
}

// From an empty server to the first message.
func Example() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	if _, err := c.CreateStream(ctx, "greetings"); err != nil {
		log.Fatal(err)
	}
	stream, topic := galgo.NamedID("greetings"), galgo.NamedID("english")
	if _, err := c.CreateTopic(ctx, stream, client.TopicSpec{Name: "english", Partitions: 1}); err != nil {
		log.Fatal(err)
	}
	messages := []galgo.Message{{Payload: []byte("hello")}, {Payload: []byte("world")}}
	if _, err := c.SendMessages(ctx, stream, topic, galgo.Balanced(), messages); err != nil {
		log.Fatal(err)
	}

	batch, err := c.Poll(ctx, client.PollRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NamedID("reader")},
		Stream:   stream, Topic: topic, Partition: 0,
		Strategy: galgo.FromFirst(), Count: 10,
	})
	if err != nil {
		log.Fatal(err)
	}
	for m := range batch.Messages() {
		fmt.Printf("%d: %s\n", m.Offset, m.Payload)
	}
	// Output:
	// 0: hello
	// 1: world
}

func ExampleDial() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"), client.WithName("shop", "1.0"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	fmt.Println(c.Ping(ctx))
	// Output: <nil>
}

// Messages with the same key go to the same partition, and keep their order there.
func ExampleClient_SendMessages() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	placement, err := c.SendMessages(ctx, galgo.NamedID("shop"), galgo.NamedID("orders"),
		galgo.ByKey([]byte("customer 7")), []galgo.Message{{Payload: []byte("one apple")}})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("partition", placement.PartitionID, "offset", placement.BaseOffset)
	// Output: partition 0 offset 0
}

// Send batches records, which is faster than a Write for each.
func ExampleWriter_Send() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	w := client.NewWriter(c, client.WriterConfig{Topic: "shop.payments"})
	var last client.Stored
	for i := range 100 {
		err = w.Send(ctx, galgo.Record{Value: fmt.Append(nil, "payment ", i)}, func(at client.Stored, _ error) { last = at })
		if err != nil {
			log.Fatal(err)
		}
	}
	err = w.Close(ctx) // waits until all are stored
	fmt.Println(last.Offset, err)
	// Output: 99 <nil>
}

// The partitions of a topic are divided among the members of a group. To add a member, start the
// same program again, with its own client.
func ExampleReader_Run() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	w := client.NewWriter(c, client.WriterConfig{Topic: "shop.parcels"})
	defer w.Close(ctx)
	err = w.Write(ctx, galgo.Record{Value: []byte("a book")}, galgo.Record{Value: []byte("a lamp")}, galgo.Record{Value: []byte("stop")})
	if err != nil {
		log.Fatal(err)
	}

	r, err := client.NewReader(c, client.ReaderConfig{Topics: []string{"shop.parcels"}, Group: "packers"})
	if err != nil {
		log.Fatal(err)
	}
	defer r.Close(ctx) // commits, and leaves the group
	errStop := errors.New("stop")
	err = r.Run(ctx, func(_ context.Context, record *galgo.Record) error {
		if string(record.Value) == "stop" {
			return errStop // ends Run; the group gets this record again
		}
		fmt.Printf("partition %d: %s\n", record.Partition, record.Value)
		return nil
	})
	if !errors.Is(err, errStop) {
		log.Fatal(err)
	}
	// Output:
	// partition 0: a book
	// partition 0: a lamp
}

// An error has the protocol's code, and says whether the call took effect.
func ExampleError() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	_, err = c.CreateStream(ctx, "shop")
	if errors.Is(err, &galgo.Error{Code: galgo.CodeStreamNameAlreadyExists}) {
		fmt.Println("there is one already")
	}
	fmt.Println(client.OutcomeOf(err))
	// Output:
	// there is one already
	// not applied
}

// Topic options accept human-readable text.
func ExampleTopicOption() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	topic, err := c.CreateTopic(ctx, galgo.NamedID("shop"), client.TopicSpec{
		Name: "clicks", Partitions: 3,
		Options: []galgo.Header{
			client.TopicOption(galgo.OptionMessageExpiry, galgo.StringValue("7 days")),
			client.TopicOption(galgo.OptionMaxTopicSize, galgo.StringValue("10 GiB")),
		},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(topic.MessageExpiry, "µs,", topic.MaxSize, "bytes")
	// Output: 604800000000 µs, 10737418240 bytes
}
