package topicname

import (
	"testing"
	"unicode/utf8"
)

// Each path has a name that leads back to it, so no two have the same; and no path has two names.
func FuzzNames(f *testing.F) {
	for _, tt := range [][3]string{
		{"shop", "orders", "shop.orders"},
		{"db", "public.users", "db.public.users"},
		{"kafka", "_schemas", "_schemas"},
		{"kafka", "kafka.orders", "kafka.orders"},
		{"kafka", ".a", ".a"},
		{"kafka", "a.", "a."},
		{"kafka", "..", "_x.kafka._2e_2e"},
		{"kafka", "shop.orders", "_x.kafka.shop_2eorders"},
		{"db.public", "users", "_x.db_2epublic.users"},
		{"my shop", "ä", "_x.my_20shop._c3_a4"},
		{"_x", "a.b", "_x._5fx.a_2eb"},
	} {
		if got := Join(tt[0], tt[1]); got != tt[2] {
			f.Errorf("%q is named %q", tt, got)
		}
		f.Add(tt[0], tt[1], tt[2])
	}
	f.Add("a", "b", "_x.a.b")
	f.Fuzz(func(t *testing.T, stream, topic, name string) {
		if s, p, ok := Split(name); ok && IsLegal(name) && Join(s, p) != name {
			t.Errorf("%q in %q has the names %q and %q", p, s, name, Join(s, p))
		}
		if stream == "" || topic == "" || !utf8.ValidString(stream+"/"+topic) {
			return
		}
		if s, p, ok := Split(Join(stream, topic)); !ok || s != stream || p != topic {
			t.Errorf("%q in %q is named %q, which leads to %q in %q", topic, stream, Join(stream, topic), p, s)
		}
	})
}

func TestNameAsPeopleTypeIt(t *testing.T) {
	if stream, topic, ok := Split("my shop.Käufe.neu"); !ok || stream != "my shop" || topic != "Käufe.neu" {
		t.Errorf("%q, %q, %t", stream, topic, ok)
	}
}
