package kafka

import (
	"testing"
	"unicode/utf8"

	"galgo/internal/broker"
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
		if got := nameOf(broker.Path{Stream: tt[0], Topic: tt[1]}); got != tt[2] {
			f.Errorf("%q is named %q", tt, got)
		}
		f.Add(tt[0], tt[1], tt[2])
	}
	f.Add("a", "b", "_x.a.b")
	f.Fuzz(func(t *testing.T, stream, topic, name string) {
		if p, ok := pathOf(name); ok && nameOf(p) != name {
			t.Errorf("%q has the names %q and %q", p, name, nameOf(p))
		}
		p := broker.Path{Stream: stream, Topic: topic}
		if stream == "" || topic == "" || !utf8.ValidString(stream+"/"+topic) || len(nameOf(p)) > nameMax {
			return
		}
		if back, ok := pathOf(nameOf(p)); !ok || back != p {
			t.Errorf("%q is named %q, which leads to %q", p, nameOf(p), back)
		}
	})
}
