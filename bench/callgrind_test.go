package main

import (
	"maps"
	"strings"
	"testing"
)

const callgrindDump = `# callgrind format
version: 1
cmd:  galgo server --set a=1
positions: line
events: Ir
summary: 1000

ob=galgo
fl=???
fn=galgo/internal/broker.(*Conn).Add
0 100
cfi=???
cfn=github.com/tidwall/btree.(*Map[go.shape.string,go.shape.[]galgo/internal/x.y]).get
calls=3 0 
0 700
+2 20
-1
* 30

fn=github.com/tidwall/btree.(*Map[go.shape.string,go.shape.[]galgo/internal/x.y]).get
0 400
cfn=cmpbody
calls=9 0 
0 300

fn=github.com/tidwall/btree.(*Map[go.shape.int]).get'2
0 150

fn=cmpbody
0 300

totals: 1000
`

func TestCallgrindCountsEachInstructionOnce(t *testing.T) {
	sum := costs{}
	for range 2 { // nodes
		must(t, sum.addCallgrind(callgrindDump))
	}
	want := costs{"broker.(*Conn).Add": {300, 0}, "github.com/tidwall/btree.(*Map).get": {1100, 6}, "cmpbody": {600, 18}}
	if !maps.Equal(sum, want) {
		t.Errorf("got the functions %v, want %v", sum, want)
	}
	want = costs{"broker": {300, 0}, "github.com/tidwall/btree": {1100, 6}, "(no package)": {600, 18}}
	if !maps.Equal(sum.byPackage(), want) {
		t.Errorf("got the packages %v, want %v", sum.byPackage(), want)
	}

	var out strings.Builder
	count{functions: sum, units: 2}.print(&out, row{name: "commits-100"}, 3, 1)
	got := strings.Join(strings.Fields(out.String()), " ")
	const printed = "commits-100/3 1000 instructions for each of 2 commits " +
		"instructions calls package 550 3.0 github.com/tidwall/btree 300 9.0 (no package) 150 0.0 broker " +
		"instructions calls function 550 3.0 github.com/tidwall/btree.(*Map).get"
	if got != printed {
		t.Errorf("got\n%s\nwant\n%s", got, printed)
	}
}

func TestCallgrindRefusesWhatDoesNotAddUp(t *testing.T) {
	cut, _, _ := strings.Cut(callgrindDump, "\nfn=cmpbody")
	for dump, want := range map[string]string{
		"":            "no instructions",
		"totals: 0\n": "no instructions",
		cut:           "700 instructions, but the total is 0",
		strings.Replace(callgrindDump, "0 100", "0 101", 1): "1001 instructions, but the total is 1000",
		strings.Replace(callgrindDump, "0 100", "0 1x", 1):  "line 11",
	} {
		wantError(t, costs{}.addCallgrind(dump), want)
	}
}
