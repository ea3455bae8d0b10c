package httpintegration

import (
	"net/url"
	"testing"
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
