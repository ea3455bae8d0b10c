package dev

import (
	"net"
	"testing"

	"galgo/internal/sys/freeport"
)

func TestTheRegistryYieldsItsUsualPort(t *testing.T) {
	free, err := freeport.Take(2)
	if err != nil {
		t.Fatal(err)
	}
	taken, err := net.Listen("tcp", freeport.Loopback(free[1]))
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	defer func(before ports) { usualPorts = before }(usualPorts)
	for usual, want := range map[int]int{free[0]: free[0], free[1]: 0} {
		usualPorts = ports{schemas: usual}
		if got, err := choosePorts(&Options{Nodes: 1, Host: "127.0.0.1"}); err != nil || got[0].schemas != want {
			t.Errorf("with the usual port %d: got %v, %v, want %d", usual, got, err, want)
		}
	}
}

func TestTheSecretStaysWithTheData(t *testing.T) {
	dir := t.TempDir() + "/data"
	first, _ := clusterSecret(dir)
	if again, err := clusterSecret(dir); err != nil || again != first || len(first) < 32 {
		t.Fatalf("%q, then %q, %v", first, again, err)
	}
}
