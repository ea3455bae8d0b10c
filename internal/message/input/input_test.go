package input

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

func toUTF16(s string, order binary.AppendByteOrder) string {
	var b []byte
	for _, u := range utf16.Encode([]rune(s)) {
		b = order.AppendUint16(b, u)
	}
	return string(b)
}

type open func(io.Reader, Options) Reader

func lines(r io.Reader, o Options) Reader  { return NewLines(r, o) }
func values(r io.Reader, o Options) Reader { return NewJSON(r, o) }
func rows(r io.Reader, o Options) Reader   { return NewCSV(r, o) }

// readAll returns the records as LINE:RECORD, and then the error.
func readAll(r Reader) string {
	var all []string
	for {
		record, err := r.Next()
		if err == io.EOF {
			return strings.Join(all, " ")
		} else if err != nil {
			return strings.Join(append(all, "! "+err.Error()), " ")
		}
		all = append(all, fmt.Sprintf("%d:%s", r.Line(), record))
	}
}

// check compares the records with want, of which an error need only be the start. The size of reads must not matter.
func check(t *testing.T, open open, o Options, in, want string) {
	t.Helper()
	o.Name = "f"
	for _, from := range []io.Reader{strings.NewReader(in), iotest.OneByteReader(strings.NewReader(in))} {
		got := readAll(open(from, o))
		if got != want && !(strings.Contains(want, "! ") && strings.HasPrefix(got, want)) {
			t.Errorf("%.80q:\n got %.300q\nwant %.300q", in, got, want)
		}
	}
}

func TestEveryReaderTakesEveryEncodingAndLineEnding(t *testing.T) {
	for _, c := range []struct {
		open     open
		in, want string
	}{
		{lines, "Zürich €\nBern\n", "1:Zürich € 2:Bern"},
		{values, "{\"a\":\"Zürich €\"}\n\n{\n \"a\": 2\n}\n", `1:{"a":"Zürich €"} 3:{"a":2}`},
		{rows, "a,b\nZürich €,\"x\ny\"\n\n1,2\n", `2:{"a":"Zürich €","b":"x\ny"} 5:{"a":"1","b":"2"}`},
	} {
		for _, ending := range []string{"\n", "\r\n", "\r"} {
			in := strings.ReplaceAll(c.in, "\n", ending)
			for _, in := range []string{in, byteOrderMark + in, strings.TrimSuffix(in, ending)} {
				check(t, c.open, Options{}, in, c.want)
				check(t, c.open, Options{}, toUTF16(in, binary.LittleEndian), c.want)
				check(t, c.open, Options{}, toUTF16(in, binary.BigEndian), c.want)
			}
			check(t, c.open, Options{Encoding: Windows1252}, strings.NewReplacer("ü", "\xfc", "€", "\x80").Replace(in), c.want)
		}
	}
}

func TestLines(t *testing.T) {
	for in, want := range map[string]string{
		"":                        "",
		"a\r\n\nb":                "1:a 2: 3:b",
		"10%\r20%\nb\n":           "1:10%\r20% 2:b",
		"a\nZ\xfcrich\n":          "1:a ! f, line 2: the text is not UTF-8: if Excel",
		"ab\x00\n":                "! f, line 1: there is a NUL byte",
		"\x1f\x8b\x08\x00":        "! f, line 1: the input is compressed",
		"a\n\xff\xfeb\x00":        "1:a ! f, line 2: the text continues in UTF-16",
		"\xff\xfe\x00\x00":        "! f, line 1: the text is UTF-32",
		"\xff\xfea\x00\n\x00b":    "1:a ! f, line 2: the text begins as UTF-16",
		"\xff\xfe\x00\xd8a\x00":   "! f, line 1: the text begins as UTF-16",
		"12345678\r\n123456789\n": "1:12345678 ! f, line 2: the line is longer than the limit of 8 bytes",
		toUTF16("\ufeff😀\n東京", binary.LittleEndian): "1:😀 2:東京",
	} {
		check(t, lines, Options{RecordMax: 8}, in, want)
	}
}

func TestBinaryLinesAreNotAlteredSilently(t *testing.T) {
	check(t, lines, Options{Encoding: Binary}, "\xff\xfea\x00\r\n\xef\xbb\xbf\r\x00", "1:\xff\xfea\x00\r 2:\xef\xbb\xbf\r\x00")
	for in, want := range map[string]string{"\x80\r\x81": "1:\x80\r\x81", "\x80\r\n\x00": "1:\x80 2:\x00", "a\x00b\x00": "1:ab", "a\rb": "1:a 2:b"} {
		var notes []string
		l := NewLines(strings.NewReader(in), Options{Note: func(s string) { notes = append(notes, s) }})
		l.KeepBinary = true
		if got := readAll(l); got != want || len(notes) != 1 || !strings.Contains(notes[0], "--encoding binary") {
			t.Errorf("%q: %q with the notes %q, want %q and one note", in, got, notes, want)
		}
	}
}

func TestJSON(t *testing.T) {
	for in, want := range map[string]string{
		`{"a": "}\"" }{"b":1}`:              `1:{"a": "}\"" } 1:{"b":1}`,
		"1\n\"a\" \nnull":                   `1:1 2:"a" 3:null`,
		"{}\n\ufeff{}\n":                    "1:{} 2:{}",
		"[\n {\n\"a\": 1},\n 2, [3]\n]\n":   `2:{"a":1} 4:2 4:[3]`,
		"[1,2]\n":                           "1:1 1:2",
		"[1,2]\n[3]\n":                      "1:[1,2] 2:[3]",
		"[]":                                "",
		"[1,\n2]\n[3]":                      "1:1 2:2 ! f, line 3: more follows the JSON array",
		"[1,\n2":                            "1:1 2:2 ! f, line 2: the input ends within the JSON array",
		"[{}\n{}]":                          "1:{} ! f, line 2: want a comma",
		"{},\n{}":                           "1:{} ! f, line 1: a comma stands between",
		"{}\n{\"a\":\"b":                    "1:{} ! f, line 2: the input ends within this JSON value",
		"{\"a\":1\n{}\n":                    "! f, line 1: the JSON value that begins here is invalid: invalid character '{' after object key:value pair, on line 2",
		"{'a':1}":                           "! f, line 1: invalid JSON",
		"id,name\n":                         `! f, line 1: "id,name" is not JSON`,
		"1 2\n":                             `! f, line 1: "1 2" is not JSON`,
		"{\n\"a\":\"\xfc\"}":                "! f, line 2: the text is not UTF-8",
		"\x1f\x8b\x08":                      "! f, line 1: the input is compressed",
		`"` + strings.Repeat("a", 99) + `"`: "! f, line 1: the JSON value is longer than the limit of 64 bytes",
	} {
		check(t, values, Options{RecordMax: 64}, in, want)
	}
}

func TestCSV(t *testing.T) {
	const ab = `{"a":"1","b":"2"}`
	for in, want := range map[string]string{
		"":                                      "",
		"a,b\n":                                 "",
		"a;b\n1;2\n":                            "2:" + ab,
		"a\tb\n1\t2\n":                          "2:" + ab,
		"a|b\n1|2\n":                            "2:" + ab,
		"a, b\n1, 2\n":                          "2:" + ab,
		"\"a\" , \"b\"\n\"1\",\"2\"":            "2:" + ab,
		"sep=:\na:b\n1:2\n":                     "3:" + ab,
		"Orders\n\na,b\n1,2\n":                  "4:" + ab,
		"Orders;;\n;;\na;b;\n1;2;\n;;\n":        "4:" + ab,
		"a,b\n1,2,\n\ufeffa,b\n1,2\n":           "2:" + ab + " 4:" + ab,
		"Orders, May\na;b\n1;2,5\n2;3,5":        `3:{"a":"1","b":"2,5"} 4:{"a":"2","b":"3,5"}`,
		"Shop,A,\n,,\na,b,c\n1,2,3":             `4:{"a":"1","b":"2","c":"3"}`,
		"a,b,c\n1,2\n3,4":                       `2:{"a":"1","b":"2","c":""} 3:{"a":"3","b":"4","c":""}`,
		",a,a,a_2\n0,1,2,3":                     `2:{"column_1":"0","a":"1","a_3":"2","a_2":"3"}`,
		"a,b\n5\" disk,\"x,\"\"y\"\"\"\n":       `2:{"a":"5\" disk","b":"x,\"y\""}`,
		"name\nAda\n\"Doe, J\"\n":               `2:{"name":"Ada"} 3:{"name":"Doe, J"}`,
		"a,b\n1,2\n1,2\n1,2,3\n":                "2:" + ab + " 3:" + ab + " ! f, line 4: the row has 3 cells, but there are 2 columns",
		"a,b\n1,2\nTotal: 1\n":                  "2:" + ab + " ! f, line 3: the row has no ','",
		"a,b\n1,\"2\n3,4\n":                     "! f, line 2: the input ends before the quote",
		"a,b\n1,\"2\"3\n":                       "! f, line 2: text follows the closing quote",
		"1,Ada\n2,Bob\n":                        `! f, line 1: the row begins with "1", so it seems to be no header`,
		"a,b;c\nd,e;f\n":                        "! f, line 1: both ',' and ';' could separate",
		"a,b\n1,\xfc\n":                         "! f, line 2: the text is not UTF-8",
		"a\n\xff\n":                             "! f, line 2: the text is not UTF-8",
		"PK\x03\x04\x14\x00":                    "! f, line 1: the input is a spreadsheet",
		"a,b\n1,\"" + strings.Repeat("x\n", 99): "! f, line 2: the cell, whose quote may never be closed, is longer",
	} {
		check(t, rows, Options{RecordMax: 64}, in, want)
	}
}

func TestCSVWithAGivenLayout(t *testing.T) {
	with := func(separator byte, line int, columns ...string) open {
		return func(r io.Reader, o Options) Reader {
			c := NewCSV(r, o)
			c.Separator, c.HeaderLine, c.Columns = separator, line, columns
			return c
		}
	}
	check(t, with(';', 0), Options{}, "a,b;c\nd,e;f\n", `2:{"a,b":"d,e","c":"f"}`)
	check(t, with(0, 2), Options{}, "x,y\n1;2\n3;4\n", `3:{"1":"3","2":"4"}`)
	check(t, with(0, 0, "a", "b"), Options{}, "1,2\n", `1:{"a":"1","b":"2"}`)
	check(t, with(0, 1, "a", "b"), Options{}, "x,y\n1,2\n", `2:{"a":"1","b":"2"}`)
	check(t, with(0, 9), Options{}, "x,y\n", "! f, line 2: the input ends before line 9")
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func TestARecordIsReturnedWithoutWaitingForTheNext(t *testing.T) {
	for _, c := range []struct {
		open open
		in   string
	}{
		{lines, "a\n"}, {lines, "\n"}, {lines, "\xff\xfea\x00\n\x00"}, {values, "{}\n"}, {values, "1\n"}, {rows, "a;b\r\n1;2\r\n"},
	} {
		r := c.open(io.MultiReader(strings.NewReader(c.in), readerFunc(func([]byte) (int, error) {
			t.Errorf("%q: the reader waits for more", c.in)
			return 0, io.EOF
		})), Options{})
		if _, err := r.Next(); err != nil || r.Buffered() {
			t.Errorf("%q: %v, buffered %v", c.in, err, r.Buffered())
		}
	}
}

func TestAFailedReadReturnsNoPartOfARecord(t *testing.T) {
	failed := errors.New("failed")
	for _, open := range []open{lines, values, rows} {
		r := open(io.MultiReader(strings.NewReader("12"), iotest.ErrReader(failed)), Options{})
		if record, err := r.Next(); !errors.Is(err, failed) {
			t.Errorf("%T: %q, %v", r, record, err)
		}
	}
}

func TestMemoryDoesNotGrowWithTheInput(t *testing.T) {
	j := NewJSON(strings.NewReader("["+strings.Repeat(`{"a":1},`, 1<<18)+"1]"), Options{RecordMax: 100})
	n := 0
	for _, err := j.Next(); err == nil; _, err = j.Next() {
		n++
	}
	if n != 1<<18+1 || len(j.storage) > 8*readSize {
		t.Fatalf("%d values with a buffer of %d bytes", n, len(j.storage))
	}
}

func FuzzReaders(f *testing.F) {
	for _, seed := range []string{"T\n\na;b\r\n\"1\n\";2", "[{\"a\":\"\\\"\"},1]", "\xff\xfea\x00\r\x00", "sep=;\n,\n"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, in string) {
		for i, open := range []open{lines, values, rows} {
			r := open(strings.NewReader(in), Options{RecordMax: 40})
			for n := 0; ; n++ {
				record, err := r.Next()
				if err != nil {
					break
				}
				if n > len(in) || i > 0 && !json.Valid(record) {
					t.Fatalf("%T: record %d is %q", r, n, record)
				}
			}
		}
	})
}
