package client

import (
	"context"
	"errors"
	"fmt"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// query runs a command and decodes its response.
func query[T any](ctx context.Context, c *Client, name string, command wire.Command, body schema.Body, decode func([]byte) (T, error)) (T, error) {
	return runQuery(ctx, c, c.calls.newCall(name, command, body), command, decode)
}

func runQuery[T any](ctx context.Context, c *Client, k *call, command wire.Command, decode func([]byte) (T, error)) (T, error) {
	var none T
	a, err := c.do(ctx, k)
	if err != nil {
		return none, err
	}
	v, err := decode(a.payload)
	if err != nil {
		return none, undecodable(k.name, command, err)
	}
	return v, nil
}

// get runs a command that reads one object. An empty response means that the object does not exist,
// and becomes an error with the code missing.
func get[T any](ctx context.Context, c *Client, name string, command wire.Command, body schema.Body, missing galgo.Code, decode func([]byte) (T, error)) (T, error) {
	return query(ctx, c, name, command, body, func(payload []byte) (T, error) {
		if len(payload) == 0 {
			var none T
			return none, &galgo.Error{Code: missing}
		}
		return decode(payload)
	})
}

// change runs a command whose response is empty.
func (c *Client) change(ctx context.Context, name string, command wire.Command, body schema.Body) error {
	_, err := c.do(ctx, c.calls.newCall(name, command, body))
	return err
}

// undecodable returns the error of a call whose response cannot be decoded, or is empty. The server
// has executed the request.
func undecodable(name string, command wire.Command, err error) error {
	outcome := Applied
	if command.Plane() == wire.PlaneLocal {
		outcome = NotApplied
	}
	if errors.Is(err, codec.ErrUndecodable) || errors.Is(err, batch.ErrCorrupt) {
		err = fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return &Error{Call: name, Outcome: outcome, Err: err}
}

// checkTarget refuses invalid identifiers.
func checkTarget(name string, ids ...galgo.Identifier) error {
	for _, id := range ids {
		if err := id.Validate(); err != nil {
			return &Error{Call: name, Err: err}
		}
	}
	return nil
}

// checkName refuses an invalid new name.
func checkName(call, name string) error {
	if err := galgo.ValidateName(name); err != nil {
		return &Error{Call: call, Err: err}
	}
	return nil
}
