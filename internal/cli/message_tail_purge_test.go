package cli

import "testing"

func TestTailOfAPartitionThatOutgrowsItsPurge(t *testing.T) {
	t.Parallel()
	environ := live(t, 1)
	must(t, environ, "message send orders events a")
	f := startTail(t, environ, "-n 1")
	f.want("0/0  a")
	must(t, environ, "topic purge orders events")
	must(t, environ, "message send orders events b c")
	f.want("0/0  b", "0/1  c")
	f.stop()
}
