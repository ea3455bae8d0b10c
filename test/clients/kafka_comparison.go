//go:build linux

package main

import (
	"os"
	"os/exec"
)

// runComparison gives an empty Kafka to the test that compares its answers with galgo's.
func runComparison(p *programRun) {
	kafka := p.startKafka("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS", "controller.quorum.append.linger.ms=0")
	test := exec.CommandContext(p.ctx, "go", "test", "-count=1", "-run", "^TestAnswersAreKafkas$", "./internal/protocol/kafka/integration")
	test.Env, test.Stdout, test.Stderr = append(os.Environ(), "TEST_KAFKA_COMPARE="+kafka.bootstrap), os.Stdout, os.Stderr
	p.check(test.Run())
}
