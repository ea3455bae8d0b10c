package jsonscan

import "github.com/go-faster/jx"

// Member returns the text of the first value at a dotted path in a JSON object, or nil. Names may contain dots themselves.
func Member(parser *jx.Decoder, object []byte, path string) jx.Raw {
	parser.ResetBytes(object)
	found, _ := member(parser, path)
	return found
}

// member consumes the next value unless it finds the path or fails.
func member(d *jx.Decoder, path string) (found jx.Raw, err error) {
	if d.Next() != jx.Object {
		return nil, d.Skip()
	}
	members, err := d.ObjIter()
	for err == nil && found == nil && members.Next() {
		switch name := members.Key(); {
		case path == string(name):
			d.Next() // Raw would include the white space.
			return d.Raw()
		case len(name) < len(path) && path[len(name)] == '.' && path[:len(name)] == string(name):
			found, err = member(d, path[len(name)+1:])
		default:
			err = d.Skip()
		}
	}
	return found, err
}
