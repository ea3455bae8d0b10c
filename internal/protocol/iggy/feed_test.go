package iggy

import (
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/metadata"
	"galgo/internal/metadata/feed"
	"galgo/internal/metadata/schema"
)

var (
	noCursor = strings.Repeat("00", feed.CursorSize)
	zeros16  = strings.Repeat("00", 16)
	// feedEarliest is the body that the Rust client sends by default.
	feedEarliest = "00" + noCursor + "00 00 64000000 00 0000"
	feedFiltered = "02" + zeros16 + "0100000000000000" + zeros16 + "00000000 01 0500000000000000 01 0900000000000000 e8030000 02 0106 0000"
	feedNextPage = "03" + noCursor + "00 00 01000000 01 01 3c00" + noCursor + "0000000000000000 01 01 0400 03000000"
)

func TestFeedQueries(t *testing.T) {
	q, err := decodeFeedQuery(codectest.Unhex(t, feedEarliest))
	if err != nil || q != (feed.Query{Groups: feed.AllGroups, Limit: 100}) {
		t.Errorf("the default query is %+v, %v", q, err)
	}
	q, err = decodeFeedQuery(codectest.Unhex(t, feedFiltered))
	if err != nil || q.Start != feed.After || q.Cursor.Op != 1 || *q.Since != 5 || *q.Until != 9 || q.Limit != 1000 || q.Groups != 0x21 {
		t.Errorf("the filtered query is %+v, %v", q, err)
	}
	if q, err = decodeFeedQuery(codectest.Unhex(t, feedNextPage)); err != nil || q.Start != feed.Current || q.Token == nil {
		t.Errorf("the query with a page token is %+v, %v", q, err)
	}
	for name, body := range map[string]string{
		"no body":               "",
		"a byte more":           feedEarliest + "00",
		"start 4":               "04" + feedEarliest[2:],
		"a needless cursor":     "00" + feedFiltered[2:],
		"a needless token":      "00" + feedNextPage[2:],
		"flag 2":                "00" + noCursor + "02 00 64000000 00 0000",
		"limit 0":               "00" + noCursor + "00 00 00000000 00 0000",
		"group 0":               "00" + noCursor + "00 00 64000000 01 00 0000",
		"group 9":               "00" + noCursor + "00 00 64000000 01 09 0000",
		"topics, but no stream": "03" + noCursor + "00 00 64000000 01 02 0000",
	} {
		if _, err := decodeFeedQuery(codectest.Unhex(t, body)); err == nil {
			t.Errorf("a query with %s is accepted", name)
		}
	}
}

// feedWithSession returns a feed with the records of root, at op 1, and of its login, at op 2.
func feedWithSession(t testing.TB) *feed.Snapshot {
	log := feed.NewLog(feed.Capacity{Resources: 1, Activity: 1})
	log.Restart(metadata.New(), [16]byte{}, 0)
	body, err := metadata.Bootstrap{Username: "iggy", PasswordHash: "$argon2id$x", Settings: metadata.Settings{ClientsMax: metadata.ClientsMin}}.Encode()
	codectest.Must(t, err)
	log.Apply([16]byte{}, metadata.Input{Op: 1, Timestamp: 5, Operation: schema.OperationBootstrap, Body: body})
	by := metadata.Credential{Kind: metadata.CredentialPassword, Op: 1}
	log.Apply([16]byte{}, metadata.Input{Op: 2, Timestamp: 6, Operation: schema.OperationRegister, Client: galgo.ClientID{9}, Body: by.Append(nil)})
	log.Publish()
	return log.Snapshot()
}

func TestFeedPages(t *testing.T) {
	const root = "00000000 0100000000000000"
	var (
		positions = "01" + zeros16 + "0100000000000000 0000000000000000 0200000000000000"
		head      = zeros16 + "0200000000000000" + zeros16 + "ffffffff"
		user      = "27000000" + root + "04 69676779 01 01 01010101010101010101 00 00 00000000 00000000"
		session   = "24000000" + root + "09" + zeros16[2:] + "0200000000000000"
	)
	s := feedWithSession(t)
	page := s.Read(feed.Query{Groups: feed.AllGroups, Limit: 3}, 1<<20)
	codectest.Diff(t, "records", appendFeedPage(nil, &page), codectest.Unhex(t, "00 00"+positions+"01"+head+"00 02000000"+
		"0100000000000000 00000000"+zeros16+"0500000000000000 00 06 32"+user+
		"0200000000000000 00000000"+zeros16+"0600000000000000 01 00000000 08 46"+session+
		"00000000 0000"))
	page = s.Read(feed.Query{Start: feed.Current, Groups: feed.AllGroups, Limit: 1}, 1<<20)
	codectest.Diff(t, "items", appendFeedPage(nil, &page), codectest.Unhex(t, "00 01"+positions+"01"+head+"01 00000000 01000000 06"+user+
		"3c00"+head+"0200000000000000 ff 06 0400 00000000"))
}

func FuzzFeedQuery(f *testing.F) {
	for _, body := range []string{feedEarliest, feedFiltered, feedNextPage} {
		f.Add(codectest.Unhex(f, body))
	}
	s := feedWithSession(f)
	f.Fuzz(func(_ *testing.T, body []byte) {
		if q, err := decodeFeedQuery(body); err == nil {
			page := s.Read(q, 1<<20)
			appendFeedPage(nil, &page)
		}
	})
}
