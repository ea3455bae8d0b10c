package httpintegration

import (
	"encoding/json"
	"strings"
	"testing"

	"galgo/internal/partition"
)

func TestHalfASurrogatePairIsNotReplaced(t *testing.T) {
	inRig(t, false, func(r *rig) {
		for _, m := range []string{`"text":"a\ud83d"`, `"json":1,"key":"\ude00"`, `"json":1,"headers":[{"key":"a","value":"\ud83d\n"}]`} {
			r.do("POST "+topic+"/messages", `{"messages":[{`+m+`}]}`, "half a surrogate pair")
		}
		r.do("POST /v1/streams", `{"name":"a\ud83d"}`, "half a surrogate pair")
		r.do("POST "+topic+"/messages", `{"messages":[{"text":"\ud83d\ude00 \ufffd \\ud83d"},{"json":"\ud83d"}]}`)
		r.do("GET "+topic+"/messages", "", "\"text\":\"\U0001F600 \ufffd \\\\ud83d\"")
	})
}

// Hexadecimal ids such as 123e4567 are JSON numbers by chance.
func TestOneNumberDoesNotSpoilAPage(t *testing.T) {
	inRig(t, false, func(r *rig) {
		const fine = `{"1e999\"":"\\","a":[true,false,1e308,-1.5E-999,"2e999"]}`
		for _, payload := range []string{"123e4567", `{"a\\":[-1.0E+999]}`, strings.Repeat("9", 309), fine} {
			r.do("POST "+topic+"/payloads", payload)
		}
		must(r.T, json.Unmarshal([]byte(r.do("GET "+topic+"/messages", "", `"json":`+fine)), new(any)))
	})
}

func TestLinesHaveManyMediaTypes(t *testing.T) {
	n := start(t)
	for _, kind := range []string{"application/jsonl", "application/x-jsonl", "application/json-lines", "text/x-ndjson; charset=utf-8"} {
		n.Do("POST "+topic+"/payloads", "1\n2\n", "Content-Type: "+kind).Want(200, `"count":2`)
	}
}

func TestJoinedFilesHaveAByteOrderMarkEach(t *testing.T) {
	n := start(t)
	n.Do("POST "+topic+"/payloads", "\ufeff1\r\n\ufeff2\r\n", lines).Want(200)
	equal(t, "payloads", readAll(n, ""), "1 2")
}

func TestAShortBodyOfManyMessagesCountsAgainstTheBudget(t *testing.T) {
	inRig(t, false, func(r *rig) {
		r.node.Between(func() {
			r.node.OnSend = func(request partition.SendRequest, _ func(partition.SendReply)) bool {
				if r.isFree(budget - int64(len(request.Batch)) + 1) {
					r.Errorf("the budget does not count a batch of %d bytes", len(request.Batch))
				}
				return false
			}
		})
		r.do("POST "+topic+"/messages", `{"messages":[`+strings.Repeat(`{"json":1},`, 9000)+`{"json":1}]}`)
		r.bodyType = "application/x-ndjson"
		r.do("POST "+topic+"/payloads?header=a="+strings.Repeat("b", 200), strings.Repeat("1\n", 8000))
	})
}

func TestRefusalsNameAMemberBriefly(t *testing.T) {
	inRig(t, false, func(r *rig) {
		long := `{"` + strings.Repeat("<", 100_000) + `":1}`
		for _, request := range [][2]string{{topic + "/messages", long}, {topic + "/messages", `{"messages":[` + long + `]}`}, {"/v1/streams", long}} {
			if n := len(r.do("POST "+request[0], request[1], "bad_request")); n > 2000 {
				r.Errorf("%s: a refusal of %d bytes", request[0], n)
			}
		}
		r.do("POST /v1/streams/s/topics", `{"name":"u","options":{"enforce_fsync":true}}`, `\"enforce_fsync\" is not a string`)
	})
}
