package client

import (
	"context"
	"errors"
	"fmt"

	"galgo"
)

// retryOutages calls do until it ends otherwise than by an outage. Each time that an outage has
// ended it, tell is called with the error, if there is one to be called.
func retryOutages(ctx context.Context, onOutage func(error), do func(context.Context) error) error {
	for {
		err := do(ctx)
		if ctx.Err() != nil || !isOutage(err) {
			return err
		}
		if onOutage != nil {
			onOutage(err)
		}
		if ended := sleep(ctx, retryDelayMax); ended != nil {
			return fmt.Errorf("%w: %w", ended, err)
		}
	}
}

// isOutage reports whether a call may succeed later as it is: no server could be reached, or
// none could decide.
func isOutage(err error) bool {
	code, _ := galgo.CodeOf(err)
	return code.Retriable() || errors.Is(err, ErrRetryBudget) || errors.Is(err, ErrDisconnected) || errors.Is(err, ErrSessionLost)
}
