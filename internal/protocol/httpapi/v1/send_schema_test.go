package v1

import (
	"context"
	"testing"

	"galgo/internal/broker/limits"
	"galgo/internal/broker/schemas"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

type connWithoutView struct{ schemas.Conn }

func (connWithoutView) View() *metadata.View { return nil }

func TestAMissedTurnToEncodeIsRetriable(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	s := sendSchemas{registry: schemas.New(new(limits.Registry)).For(ended, connWithoutView{}, schema.Actor{})}
	if _, err := s.Encode([]byte("1"), nil, false, false); subjects.CodeOf(err) != subjects.TemporarilyUnavailable {
		t.Errorf("got %#v", err)
	}
}
