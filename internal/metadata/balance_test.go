package metadata

import (
	"encoding/hex"
	"strings"
	"testing"

	"galgo/internal/metadata/schema"
)

func TestBalance(t *testing.T) {
	pause, slow := BalanceOp{SetsPaused: true, Balance: Balance{true, 9}}, BalanceOp{SetsRate: true, Balance: Balance{Rate: 7}}
	checkGoldenOp(t, pause, DecodeBalanceOp, "01"+"01"+"00"+"01"+hexOfUint64s(9))
	set := func(r *rig, o BalanceOp, want Balance) {
		t.Helper()
		r.apply(Input{Operation: schema.OperationBalance, Body: o.Encode()})
		r.reopen()
		if got := r.m.View().Balance(); got != want {
			t.Errorf("after %+v the state has %+v, want %+v", o, got, want)
		}
	}
	set(newRig(t).raise(), pause, Balance{})
	r := clusterRig(t)
	set(r, pause, Balance{Paused: true})
	set(r, slow, Balance{true, 7})
	if got, want := hex.EncodeToString(r.m.s.encodeSections()), "05"+"01"+hexOfUint64s(7); !strings.HasSuffix(got, want) {
		t.Errorf("the sections encode to %s, want %s at the end", got, want)
	}
	set(r, BalanceOp{SetsPaused: true, SetsRate: true}, Balance{})
}
