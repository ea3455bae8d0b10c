package client_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/client/galgotest"
)

func placeOrders(ctx context.Context, c *client.Client, customers ...string) error {
	w := client.NewWriter(c, client.WriterConfig{Topic: "shop.orders"})
	for i, customer := range customers {
		err := w.Send(ctx, galgo.Record{
			Key:     []byte(customer), // One customer's orders stay in order.
			Value:   fmt.Appendf(nil, `{"order":%d}`, i),
			Headers: []galgo.RecordHeader{{Name: "source", Value: []byte("web")}},
		}, nil)
		if err != nil {
			return errors.Join(err, w.Close(ctx))
		}
	}
	return w.Close(ctx) // It waits until all are stored.
}

func runWorker(ctx context.Context, c *client.Client, bill func(customer, order string) error) error {
	r, err := client.NewReader(c, client.ReaderConfig{
		Topics: []string{"shop.orders"},
		Group:  "billing",
		OnLost: func(lost *client.LostError) { log.Print(lost) },
	})
	if err != nil {
		return err
	}
	err = r.Run(ctx, func(ctx context.Context, record *galgo.Record) error {
		return bill(string(record.Key), string(record.Value))
	})
	return errors.Join(err, r.Close(ctx)) // It commits what was billed.
}

func TestWorkerBillsAnOrder(t *testing.T) {
	node := galgotest.Start(t)
	node.CreateTopic("shop.orders", 4)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if err := placeOrders(ctx, node.Client(), "ada"); err != nil {
		t.Fatal(err)
	}
	var billed string
	err := runWorker(ctx, node.Client(), func(customer, order string) error {
		billed = customer + " " + order
		stop()
		return nil
	})
	if !errors.Is(err, context.Canceled) || billed != `ada {"order":0}` {
		t.Fatalf("billed %q, and ended with %v", billed, err)
	}
}

// A producer and a worker. The worker ends at the first order that it cannot bill, and its next run begins with that one.
func Example_worker() {
	address, stop, err := galgotest.Open()
	if err != nil {
		log.Fatal(err)
	}
	defer stop()
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.CreateStream(ctx, "shop"); err != nil {
		log.Fatal(err)
	}
	if _, err := c.CreateTopic(ctx, galgo.NamedID("shop"), client.TopicSpec{Name: "orders", Partitions: 1}); err != nil {
		log.Fatal(err)
	}
	if err := placeOrders(ctx, c, "ada", "bob"); err != nil {
		log.Fatal(err)
	}
	for range 2 {
		fmt.Println(runWorker(ctx, c, func(customer, order string) error {
			if customer == "bob" {
				return errors.New("bob has no address")
			}
			fmt.Println("billed", customer, order)
			return nil
		}))
	}
	// Output:
	// billed ada {"order":0}
	// bob has no address
	// bob has no address
}

func shout(ctx context.Context, c *client.Client) error {
	cfg := client.TransformConfig{Topic: "shop.orders", Group: "shouting", To: "shop.loud"}
	return c.Transform(ctx, cfg, func(_ context.Context, r *galgo.Record) ([]galgo.Record, error) {
		return []galgo.Record{{Key: r.Key, Value: bytes.ToUpper(r.Value)}}, nil
	})
}

func ExampleClient_Transform() {
	c, err := client.Dial(context.Background(), "127.0.0.1:8090", client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	log.Print(shout(context.Background(), c))
}

var errNoAddress = errors.New("the customer has no address")

func sendMails(ctx context.Context, c *client.Client, send func(context.Context, string) error) error {
	cfg := client.WorkerConfig{Concurrency: 8, OnError: func(err error) { log.Print(err) }}
	return c.Queue("shop.orders", "mail").Work(ctx, cfg, func(ctx context.Context, d *client.Delivery) error {
		err := send(ctx, string(d.Value))
		if errors.Is(err, errNoAddress) {
			return client.Reject(err) // No retry would help.
		}
		return err
	})
}

// A message that waits for its time, and one that becomes a dead letter.
func ExampleQueue_Work() {
	address, stop, err := galgotest.Open()
	if err != nil {
		log.Fatal(err)
	}
	defer stop()
	ctx := context.Background()
	c, err := client.Dial(ctx, address, client.WithPassword("iggy", "iggy"))
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Admin().CreateTopic(ctx, client.TopicSpec{Name: "shop.orders", Partitions: 1}); err != nil {
		log.Fatal(err)
	}
	w := client.NewWriter(c, client.WriterConfig{Topic: "shop.orders"})
	later := galgo.Record{Value: []byte("ada"), Headers: []galgo.RecordHeader{client.DeliverAfter(time.Hour)}}
	if err := errors.Join(w.Write(ctx, later, galgo.Record{Value: []byte("bob")}), w.Close(ctx)); err != nil {
		log.Fatal(err)
	}
	working, endWork := context.WithCancel(ctx)
	defer endWork()
	if err := sendMails(working, c, func(context.Context, string) error {
		endWork()
		return errNoAddress
	}); err != nil {
		log.Fatal(err)
	}
	page, err := c.Queue("shop.orders", "mail").DeadLetters(ctx, client.DeadLetterQuery{})
	if err != nil {
		log.Fatal(err)
	}
	for _, d := range page.DeadLetters {
		fmt.Printf("%s was %s: %s\n", d.Value, d.Cause, d.Reason)
	}
	// Output: bob was rejected: the customer has no address
}
