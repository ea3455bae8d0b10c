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
	if err := createTopics("orders", "payments", "parcels", "letters"); err != nil {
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

// A producer batches messages, which is faster than one call per message.
func ExampleClient_NewProducer() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()

	p, err := c.NewProducer(galgo.NamedID("shop"), galgo.NamedID("payments"), galgo.Balanced())
	if err != nil {
		log.Fatal(err)
	}
	var last client.Receipt
	for i := range 100 {
		if last, err = p.Send(ctx, galgo.Message{Payload: fmt.Append(nil, "payment ", i)}); err != nil {
			log.Fatal(err)
		}
	}
	if err := p.Close(ctx); err != nil { // waits until all are stored
		log.Fatal(err)
	}
	placement, err := last.Wait(ctx)
	fmt.Println(placement.BaseOffset, err)
	// Output: 99 <nil>
}

// A consumer reads one partition, and resumes from its stored offset after a restart.
func ExampleConsumer_Next() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	stream, topic := galgo.NamedID("shop"), galgo.NamedID("letters")
	if _, err := c.SendMessages(ctx, stream, topic, galgo.ToPartition(0), []galgo.Message{{Payload: []byte("dear reader")}}); err != nil {
		log.Fatal(err)
	}

	k := c.NewConsumer(client.ConsumerSpec{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NamedID("archive")},
		Stream:   stream, Topic: topic, Partition: 0,
	})
	batch, err := k.Next(ctx) // waits until there are messages
	if err != nil {
		log.Fatal(err)
	}
	for m := range batch.Messages() {
		fmt.Println(string(m.Payload))
	}
	if err := k.Commit(ctx); err != nil {
		log.Fatal(err)
	}
	// Output: dear reader
}

// The partitions of a topic are divided among the members of a group. To add a member, start the
// same program again, with its own client.
func ExampleGroupConsumer_Run() {
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	stream, topic := galgo.NamedID("shop"), galgo.NamedID("parcels")
	messages := []galgo.Message{{Payload: []byte("a book")}, {Payload: []byte("a lamp")}, {Payload: []byte("stop")}}
	if _, err := c.SendMessages(ctx, stream, topic, galgo.Balanced(), messages); err != nil {
		log.Fatal(err)
	}

	k := c.NewGroupConsumer(client.GroupConsumerSpec{
		Stream: stream, Topic: topic, Group: galgo.NamedID("packers"), Create: true,
	})
	errStop := errors.New("stop")
	err = k.Run(ctx, func(_ context.Context, partition uint32, m galgo.Message) error {
		if string(m.Payload) == "stop" {
			return errStop // ends Run; this message is redelivered
		}
		fmt.Printf("partition %d: %s\n", partition, m.Payload)
		return nil
	})
	if !errors.Is(err, errStop) {
		log.Fatal(err)
	}
	if err := k.Close(ctx); err != nil { // leaves the group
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
