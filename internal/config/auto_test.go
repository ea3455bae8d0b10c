package config

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

func TestDefaultsFollowTheAgeOfTheCluster(t *testing.T) {
	for _, c := range []struct{ file, set, whenNew, whenOld string }{
		{"", "", "{galgo-cluster galgo-node true 127.0.0.1:8081}", "{iggy-cluster iggy-node false }"},
		{"", "cluster.host=10.0.0.4", "true 0.0.0.0:8081}", "false }"},
		{"", "cluster.host=127.0.0.2", "true 127.0.0.2:8081}", "false }"},
		{"", "http.address=127.0.0.1:0", "true 127.0.0.1:0}", "false }"},
		{"", "http.enabled=false", "true }", "false }"},
		{"", "kafka.address=127.0.0.1:8081", "true }", "false }"},
		{"", "admin.address=127.0.0.1:8081", "true }", "false }"},
		{"", "quic.address=127.0.0.1:8081", "true 127.0.0.1:8081}", "false }"},
		{"", "schemas.address=off kafka.scram=FALSE", "false }", "false }"},
		{"schemas.address = ''\nkafka.scram = false", "", "false }", "false }"},
		{"kafka.scram = true", "schemas.address=10.0.0.4:81", "true 10.0.0.4:81}", "true 10.0.0.4:81}"},
		{"", "cluster.name=iggy-cluster", "{iggy-cluster ", "{iggy-cluster "},
		{twoNodes, "cluster.enabled=true replica_id=0", "true 127.0.0.1:8081}", "false }"},
		{twoNodes, "cluster.enabled=true replica_id=0 cluster.nodes.1.ports.http=8081", "true }", "false }"},
	} {
		cfg, _ := mustLoad(t, LoadInput{File: writeFile(t, c.file), Set: strings.Fields(c.set)})
		for isNew, want := range map[bool]string{true: c.whenNew, false: c.whenOld} {
			if got := fmt.Sprint(cfg.Resolve(ClusterDefaults{NoRegistry: !isNew, NoSCRAM: !isNew, IggyNames: !isNew})); !strings.Contains(got, want) {
				t.Errorf("%q with %q, new %t: got %s, want %s", c.file, c.set, isNew, got, want)
			}
		}
		if name := cfg.Cluster.IDName(); name != "iggy-cluster" {
			t.Errorf("%q: the id derives from %q, so the disks of earlier releases would be refused", c.set, name)
		}
	}
	wantText(t, onlyProblem(t, LoadInput{Set: []string{"kafka.scram=yes"}}), "kafka.scram", "true, false or auto")
}

func TestOnlyTheShownNameIsExplained(t *testing.T) {
	foreign := errors.New("another cluster")
	for name, explained := range map[string]bool{"galgo-cluster": true, "": false, "orders": false} {
		err := Cluster{Name: name}.ExplainName(foreign)
		if !errors.Is(err, foreign) || strings.Contains(err.Error(), "remove that setting") != explained {
			t.Errorf("with the name %q: %v", name, err)
		}
	}
}
