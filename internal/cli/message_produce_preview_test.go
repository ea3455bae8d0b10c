package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAGuessNeverDropsOrMergesARow(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.t")
	const inches = "id\tsize\n1\t\"tall\n2\tsmall\n3\t12\"\n"
	for _, tt := range []struct{ file, content, flags, want, fails string }{
		{file: "a.csv", content: "month,ppm\n1979-01,336.56,0.11\n1979-02,337.29,0.09\n", fails: "the row has 3 cells"},
		{file: "a.csv", content: "a,b\nw,x,y,z\ns,t,u,v\n", fails: "--csv-header-line"},
		{file: "a.csv", content: "name,\nada,1\nbob,2\n", want: `{"name":"ada","column_2":"1"} {"name":"bob","column_2":"2"}`},
		{file: "a.csv", content: "name,\nada,x\nbob,y\n", fails: "may be this line or line 2"},
		{file: "a.csv", content: "name,\nada,x\n", flags: "--csv-header-line 1", want: `{"name":"ada","column_2":"x"}`},
		{file: "a.csv", content: "ORD-1001,ada,12.50\nORD-1002,bob,7.00\n", fails: "no header"},
		{file: "a.csv", content: "ada,12.50\nbob,7\n", fails: "no header"},
		{file: "a.csv", content: "ada,ada@example.com\nbob,bob@example.com\n", fails: "no header"},
		{file: "a.csv", content: "name,city\nbob,rome\n", want: `{"name":"bob","city":"rome"}`},
		{file: "a.csv", content: "ada,paris\nbob,rome\n", flags: "--csv-columns n,c", want: `{"n":"ada","c":"paris"} {"n":"bob","c":"rome"}`},
		{file: "a.csv", content: "k1\nk2\n", fails: "no header"},
		{file: "a.csv", content: "land,2019,2020\nCH,8,9\n", want: `{"land":"CH","2019":"8","2020":"9"}`},
		{file: "a.csv", content: "word\nname\nword\n", want: `{"word":"name"} {"word":"word"}`},
		{file: "a.csv", content: "# exported by tool, v2\nid,name\n1,ada\n", fails: "may be this line or line 2"},
		{file: "a.csv", content: "order,customer\nid,name\n1,ada\n", fails: "may be this line or line 2"},
		{file: "a.csv", content: "name,n\nada,NA\nbob,2\n", want: `{"name":"ada","n":"NA"} {"name":"bob","n":"2"}`},
		{file: "a.tsv", content: inches, fails: "--csv-quotes=false"},
		{file: "a.tsv", content: inches, flags: "--csv-quotes", want: `{"id":"1","size":"tall\n2\tsmall\n3\t12"}`},
		{file: "a.tsv", content: inches, flags: "--csv-quotes=false", want: `{"id":"1","size":"\"tall"} {"id":"2","size":"small"} {"id":"3","size":"12\""}`},
		{file: "a.tsv", content: "id\tsize\n1\t\"Big\" box\n", fails: "--csv-quotes=false"},
		{file: "a.tsv", content: "a,b,c\td\nw,x,y\tz\n", want: `{"a,b,c":"w,x,y","d":"z"}`},
		{file: "a.tsv", content: "a,b\n1,2\n", fails: "--csv-separator"},
		{file: "a.jsonl", content: "[1,\"ada\"]\n", want: `[1,"ada"]`},
		{file: "a.jsonl", content: "[\n1,\n2]\n", fails: "--format json"},
		{file: "a.jsonl", content: "[1,2]\n", flags: "--format json", want: "1 2"},
	} {
		file := filepath.Join(t.TempDir(), tt.file)
		noError(t, os.WriteFile(file, []byte(tt.content), 0o600))
		r := run(append(strings.Fields("produce s.t --dry-run -o json "+tt.flags), "--file", file), environ, "")
		var printed struct{ First []struct{ Value string } }
		if r.status == 0 {
			noError(t, json.Unmarshal([]byte(r.stdout), &printed))
		}
		var got []string
		for _, m := range printed.First {
			got = append(got, m.Value)
		}
		if strings.Join(got, " ") != tt.want || (r.status == 0) != (tt.fails == "") || !strings.Contains(r.stderr, tt.fails) {
			t.Errorf("%+v: status %d, %v, %s", tt, r.status, got, r.stderr)
		}
	}
	if said := mustRun(t, environ, "ada,paris\nbob,rome\n", "produce", "s.t", "--dry-run", "--format", "csv").stderr; !strings.Contains(said, "ada, paris; the first row of a table is sent only with --csv-columns") {
		t.Errorf("the note on the header is %q", said)
	}
	if stored := must(t, environ, "consume s.t --to end").stdout; stored != "" {
		t.Errorf("dry runs have stored %s", stored)
	}
}
