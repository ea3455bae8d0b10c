package gaps

import "github.com/twmb/franz-go/pkg/kmsg"

// UsersTag, at the top level of a DescribeAcls, has a JSON array of principals. From release 0.6.0 on, the response then has an
// object there. For each user among those and the ones of its ACLs, that has a number which no other user ever has.
const UsersTag uint32 = 0x75737273 // "usrs"

// UsersIn returns what a request or a response has under UsersTag.
func UsersIn(tags *kmsg.Tags) (field []byte, found bool) { return under(tags, UsersTag) }
