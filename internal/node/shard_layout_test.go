package node

import (
	"log/slog"
	"strings"
	"testing"
)

func TestUnsuitableNumbersOfShardsAreWarnedOf(t *testing.T) {
	for _, c := range []struct {
		layout shardLayout
		want   string
	}{
		{shardLayout{shards: 1, inCluster: true, walLimit: 10, disk: 20}, ""},
		{shardLayout{shards: 4, inCluster: true, walLimit: 10, disk: 160}, ""},
		{shardLayout{shards: 4, walLimit: 10, disk: 158}, "half of the disk"},
		{shardLayout{shards: 4, walLimit: 10}, ""},
		{shardLayout{shards: 6}, ""},
		{shardLayout{shards: 6, inCluster: true}, "power of two"},
		{shardLayout{shards: 10, inCluster: true}, "power of two"},
	} {
		var out strings.Builder
		c.layout.warn(slog.New(slog.NewTextHandler(&out, nil)))
		if got := out.String(); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%+v: logged %q, want %q", c.layout, got, c.want)
		}
	}
}
