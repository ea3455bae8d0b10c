package httpintegration

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"galgo/internal/protocol/httpapi/apitest"
)

func TestAFilterSelectsAndReports(t *testing.T) {
	n := start(t)
	const paid, open = `{"status":"paid","total":295}`, `{"status":"open","total":"?"}`
	send(n, 0, paid, open)
	filter := func(text string) string { return "filter=" + url.QueryEscape(text) }
	equal(t, "negation", readAll(n, filter(`value.status != "paid"`)), open)
	equal(t, "two filters", readAll(n, filter(`offset < 1`)+"&"+filter(`value.status matches "p"`)), paid)
	const get = "GET " + topic + "/messages?"
	n.Do(get+"field=stauts=paid", "").Want(200, `"search":{"missing":["the field stauts"]}`)
	n.Do(get+filter("value.total > 1"), "").Want(200, `"undecided":1,"reason":"at offset 1 of partition 0`)
	n.Do(get+filter("status == 1"), "").Want(400, "write value.status")
	n.Do(get+"key=a&key=b", "").Want(400, "given 2 times")

	feed := listen(t, n.Open("GET "+topic+"/events?from=start&"+filter("value.late"), "")).want("search", `"missing":["value.late"]`)
	send(n, 0, `{"late":false}`)
	feed.want("search", `{"found":["value.late"]}`)
}

func TestMCPTakesAFilter(t *testing.T) {
	a := connect(t, maySend, furnishForMCP(apitest.Start(t), 1))
	a.want("send_messages", `"topic": "s.t", "messages": [{"text": "{\"n\":1,\"x\":\"small\"}"}, {"text": "{\"n\":9,\"s\":\"a+b\"}"}, {"text": "{\"n\":\"?\"}"}]`)
	got := a.want("search_messages", `"topic": "s.t", "filter": "value.n > 5 && value.s in ['a+b', nil]"`, `a+b`, `"undecided":1`)
	if strings.Contains(got, "small") {
		t.Error(got)
	}
	a.want("search_messages", `"topic": "s.t", "filter": "value.m == 1"`, `"missing":["value.m"]`)
}

func TestAReadEndsAtATime(t *testing.T) {
	n := start(t)
	for day := 1; day <= 8; day++ {
		n.Do("POST "+topic+"/messages", fmt.Sprintf(`{"messages":[{"text":"%d","sent_at":"2025-01-0%[1]dT00:00:00Z","partition":%d}]}`, day, day%2)).Want(200)
	}
	for query, want := range map[string]string{
		"until=2025-01-03": "1 2 3", "until=2025-01-03&limit=1": "1 2 3", "time=2025-01-03&order=newest": "3 2 1", "time=2025-01-07&until=2025-02-01": "7 8",
		"time=2025-01-07&until=2025-01-02": "", "until=2025-01-03&clock=server": "",
	} {
		equal(t, query, readAll(n, query), want)
	}
	equal(t, "scanned", read(n, "until=2025-01-03&contains=x").Scanned, 3)
	equal(t, "remaining", read(n, "until=2025-01-03&limit=1").Remaining, 2)
	n.Do("GET "+topic+"/messages?until=2025-01-03&order=newest", "").Want(400, "until goes with neither")
}
