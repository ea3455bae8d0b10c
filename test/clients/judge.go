//go:build linux

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
)

// facts are the observations that a program printed for a step.
type facts map[string]any

// numbers returns the integers in [first, end).
func numbers(first, end int) (all []int) {
	for n := first; n < end; n++ {
		all = append(all, n)
	}
	return all
}

// exactly returns a check that compares the facts with want. A fact may be missing if the client lacks a feature.
func exactly(want facts) func(facts) error {
	return func(got facts) error {
		var errs []error
		for key, value := range want {
			g, has := got[key]
			if !has && got["without"] != nil {
				continue
			}
			if is, must := asJSON(g), asJSON(value); is != must {
				errs = append(errs, fmt.Errorf("%s is %s, not %s", key, is, must))
			}
		}
		return errors.Join(errs...)
	}
}

func asJSON(v any) string {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return string(text)
}

const (
	sentMessages = 10_000
	sentBatch    = 100
	sentKeys     = 6
)

// judgeSent checks that each message is stored once, in send order within its partition, and that
// all messages of a key are in one partition. Batches were sent with the keys in turn.
func judgeSent(got facts) error {
	partitionOf := map[int]int{} // by key
	count := 0
	partitions, _ := got["partitions"].([]any)
	for p, messages := range partitions {
		last := -1
		messages, _ := messages.([]any)
		for _, m := range messages {
			number, _ := m.(float64)
			n := int(number)
			if n <= last {
				return fmt.Errorf("partition %d has message %d after message %d", p, n, last)
			}
			key := n / sentBatch % sentKeys
			if at, known := partitionOf[key]; known && at != p {
				return fmt.Errorf("messages with key %d are in partitions %d and %d", key, at, p)
			}
			partitionOf[key], last = p, n
			count++
		}
	}
	if count != sentMessages {
		return fmt.Errorf("%d messages are there, but %d were sent", count, sentMessages)
	}
	if headers, ok := got["headers"].(float64); ok && headers != sentMessages {
		return fmt.Errorf("only %v messages have their user headers, want %d", headers, sentMessages)
	}
	return nil
}

// missing matches the ways in which clients report a missing object: a null value, a text, or an error code.
var missing = regexp.MustCompile(`(?i)^(none|null|nil)$|not ?found|\b(20|1009|2010|3007|5000)\b`)

// judgeErrors checks that each request reported a missing object.
func judgeErrors(got facts) error {
	answers, _ := got["answers"].(map[string]any)
	if len(answers) == 0 {
		return errors.New("the program made no request")
	}
	var errs []error
	for question, answer := range answers {
		if text, _ := answer.(string); !missing.MatchString(text) {
			errs = append(errs, fmt.Errorf("%s: %q", question, text))
		}
	}
	return errors.Join(errs...)
}

// judgeRead checks the messages read from a partition, which were sent with consecutive numbers from 0.
// Every acknowledged message must be present and in order. It returns the number of duplicates.
func judgeRead(acked int, read []int) (again int, err error) {
	next := 0
	for _, n := range read {
		switch {
		case n == next:
			next++
		case n < next:
			again++
		default:
			return again, fmt.Errorf("message %d follows message %d: those between are missing or out of order", n, next-1)
		}
	}
	if next < acked {
		return again, fmt.Errorf("%d messages were acknowledged, but the last message read is number %d", acked, next-1)
	}
	return again, nil
}

// distinct returns the number of distinct values.
func distinct(numbers []int) int {
	seen := map[int]bool{}
	for _, n := range numbers {
		seen[n] = true
	}
	return len(seen)
}
