package engine

import (
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/disk/memdisk"
)

func TestNoBundleEntersTheLogOfANodeThatWouldStop(t *testing.T) {
	w, err := open(t, memdisk.New(memdisk.Options{}), worldConfig(), 1, 1_000_000)
	if err != nil || !w.bootstrap() {
		t.Fatal(err, w.failed)
	}
	s, _ := w.login(galgo.ClientID{1})
	bundle := schema.Bundle{{Operation: schema.OperationCreateStream, Body: schema.CreateStreamRequest{Name: "s"}.Append(nil)}}.Append(nil)
	for _, lacks := range []bool{true, false} {
		w.engine.supports = func(schema.Level) bool { return !lacks }
		before := w.engine.CommitOp()
		a, _ := w.call(s, schema.OperationBundle, bundle)
		refused := a.Outcome == metadata.OutcomeStatus && a.Code == galgo.CodeFeatureUnavailable
		if logged := w.engine.CommitOp() > before; refused != lacks || logged == lacks {
			t.Errorf("a node lacks bundles: %v; the answer is %+v, and an op is logged: %v", lacks, a, logged)
		}
	}
}
