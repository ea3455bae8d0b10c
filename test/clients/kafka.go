//go:build linux

package main

import (
	"context"
	"fmt"
	"time"
)

// The programs in the folder kafka use clients of Apache Kafka. They sign in with SASL PLAIN, over the transports sasl and
// sasl-tls. Their producers are idempotent, and the programs do not retry. The topic t of a step is t.t for them.
// A header of 200 bytes makes a hundred messages fill several batches of 8 KiB, which are large enough for a node to compress.
// A member prints "assigned", how many partitions it has. CLIENT_FED is how many messages were fed before.

func kafkaCatalog() []*published {
	const transports = "sasl sasl-tls"
	python := func(name, version string) *published {
		return &published{
			language: name, version: version, transports: transports, kafka: "python",
			build: [][]string{{"python3", "-m", "venv", "."}, {"bin/pip", "install", "--quiet", name + "==CLIENT_VERSION"}},
			run:   []string{"bin/python", "client.py", name},
		}
	}
	java := func(version string) *published {
		return &published{
			language: "kafka-clients", version: version, transports: transports, kafka: "java",
			build: mavenBuild,
			run:   []string{"java", "-XX:TieredStopAtLevel=1", "-cp", "target/classes:target/dependency/*", "Client"},
		}
	}
	return []*published{
		{
			language: "franz-go", version: "1.22.6", transports: transports, kafka: "go",
			build: [][]string{{"go", "build", "-o", "client", "."}}, run: []string{"./client"},
		},
		python("confluent-kafka", "2.16.2"), python("kafka-python", "3.0.13"), java("4.4.0"), java("3.9.1"),
	}
}

// kafkaStepMax leaves time for the five JVMs of a step on a busy machine.
const kafkaStepMax = 6 * time.Minute

var kafkaScenario = []step{
	{signIn, kafkaStepMax, alone("login", exactly(facts{}))},
	{"create", kafkaStepMax, alone("create", exactly(facts{"partitions": 3}))},
	{"send, read", kafkaStepMax, (*scene).sendAndRead},
	{"store offsets", kafkaStepMax, alone("offsets", exactly(facts{"stored": 42, "next": 42}))},
	{"group", kafkaStepMax, (*scene).consumeAsGroup},
	{"kill", kafkaStepMax, (*scene).surviveKillsExactlyOnce},
}

// surviveKillsExactlyOnce is surviveKills, but fails if a message is duplicated or the client does not fail over.
func (s *scene) surviveKillsExactlyOnce(ctx context.Context) ([]remark, error) {
	remarks, err := s.surviveKills(ctx)
	if err == nil && len(remarks) > 0 {
		return nil, fmt.Errorf("%v", remarks)
	}
	return remarks, err
}
