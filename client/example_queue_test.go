package client_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"galgo"
	"galgo/client"
	"galgo/client/galgotest"
)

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
