package galgotest_test

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/client"
)

func numbered(text string, n int) (values []string) {
	for i := range n {
		values = append(values, fmt.Sprint(text, i))
	}
	return values
}

func TestReadersFollowARecreatedPartition(t *testing.T) {
	for how, renew := range map[string]func(*shop){
		"purge": func(s *shop) { s.must(s.admin.PurgeTopic(s.Context(), shopID, ordersID)) },
		"partition": func(s *shop) {
			s.must(s.admin.DeletePartitions(s.Context(), shopID, ordersID, 1))
			s.must(s.admin.CreatePartitions(s.Context(), shopID, ordersID, 1))
		},
	} {
		for _, group := range []string{"", "g"} {
			t.Run(how+group, func(t *testing.T) {
				inShop(t, 1, func(s *shop) {
					r := s.reader(client.ReaderConfig{Group: group, OnLost: func(lost *client.LostError) {
						if how == "purge" || !lost.Purged { // Nobody knows where a deleted partition has ended.
							s.Errorf("all was read, and the report is: %v", lost)
						}
					}})
					for round, n := range []int{10, 13, 13, 4} { // past the old position, up to it, and short of it
						values := numbered(fmt.Sprint(round, "-"), n)
						s.write(0, values...)
						s.want(r, values...)
						renew(s)
					}
				})
			})
		}
	}
}

// The next process would start from the stored offset.
func TestNoOldOffsetIsStoredInARecreatedPartition(t *testing.T) {
	inShop(t, 1, func(s *shop) {
		r := s.reader(client.ReaderConfig{Group: "g", ManualCommit: true})
		s.write(0, numbered("old", 10)...)
		s.want(r, numbered("old", 10)...)
		s.must(s.admin.PurgeTopic(s.Context(), shopID, ordersID))
		s.write(0, numbered("new", 15)...)
		s.must(r.Commit(s.Context()))
		o, found, err := s.admin.Offset(s.Context(), galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID("g")}, shopID, ordersID, 0)
		if err != nil || found {
			s.Errorf("offset %d is stored, %v; want none", o.Stored, err)
		}
		s.want(r, numbered("new", 15)...)
	})
}
