package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// command runs galgo's own binary as a client, and returns the lines that it has printed.
func (c *cluster) command(ctx context.Context, args ...string) (lines int, _ error) {
	token, err := c.accessToken(ctx)
	if err != nil {
		return 0, err
	}
	out, _, err := tool(ctx, []string{"GALGO_ADDRESS=" + c.commands, "GALGO_TOKEN=" + token, "GALGO_HOME=" + c.data}, c.binary, args...)
	return strings.Count(out, "\n"), err
}

// accessToken spares each request the hash of a password, which is slow by design.
func (c *cluster) accessToken(ctx context.Context) (token string, err error) {
	if c.token == "" {
		err = c.servers[0].awaitPort(ctx, c.commands)
	}
	if c.token == "" && err == nil {
		token, _, err = tool(ctx, []string{"GALGO_ADDRESS=" + c.commands, "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy", "GALGO_HOME=" + c.data}, c.binary, "token", "create", "commands", "--quiet")
		c.token = strings.TrimSpace(token)
	}
	return c.token, err
}

// printing returns a command as a step over the catalog. It prints a header of some lines, and then so many for each topic.
func printing(header, each int, args ...string) func(context.Context, *catalog) (int, error) {
	return func(ctx context.Context, k *catalog) (int, error) {
		lines, err := k.cluster.command(ctx, args...)
		return (lines - header) / each, err
	}
}

// browsing reads a whole topic, again and again: with pages of /v1, or with galgo consume. It counts the records that are passed.
type browsing struct {
	partitions int
	query      string   // of the first page
	consume    []string // the flags of the command, if there is no query
}

const browsedRecords = 300_000

func (b browsing) open(ctx context.Context, c *cluster) (load, error) {
	t, err := c.createTopic(ctx, b.partitions)
	if err != nil {
		return load{}, err
	}
	err = t.send(ctx, browsedRecords, kgo.NoCompression(), func(i int, r *kgo.Record) { r.Partition = int32(i % b.partitions) })
	return repeating(func(ctx context.Context) (int, error) {
		if b.query != "" {
			return browsedRecords, b.readPages(ctx, t)
		}
		_, err := c.command(ctx, append([]string{"consume", t.name, "--to", "end"}, b.consume...)...)
		return browsedRecords, err
	}), err
}

func (b browsing) readPages(ctx context.Context, t *topic) error {
	token, err := t.cluster.accessToken(ctx)
	url := fmt.Sprintf("http://%s/v1/streams/kafka/topics/%s/messages?format=ndjson&%s", t.cluster.http, t.name, b.query)
	for cursor, remaining := "", ""; err == nil && remaining != "0"; {
		var header http.Header
		header, err = get(ctx, url+cursor, token)
		cursor, remaining = "&cursor="+header.Get("Galgo-Cursor"), header.Get("Galgo-Remaining")
	}
	return err
}

// get reads a response, and drops its body.
func get(ctx context.Context, url, token string) (http.Header, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Accept-Encoding", "identity")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(response.Body)
		return nil, fmt.Errorf("GET %s: %s: %s", url, response.Status, tail(body))
	}
	_, err = io.Copy(io.Discard, response.Body)
	return response.Header, err
}
