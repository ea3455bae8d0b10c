package search

import "github.com/go-faster/jx"

// findField looks for a value at a dotted path below the parser's next value. Keys may contain dots
// themselves. If nothing is found, goOn reports that the parser has consumed the value and can
// continue.
func (m *Matcher) findField(path, want string, depth int) (found, goOn bool) {
	d := &m.parser
	switch kind := d.Next(); {
	case kind == jx.Array && depth > 0:
		elements, err := d.ArrIter()
		for goOn = err == nil; goOn && !found && elements.Next(); {
			found, goOn = m.findField(path, want, depth-1)
		}
		return found, goOn && elements.Err() == nil
	case kind == jx.Object && depth > 0 && path != "":
		members, err := d.ObjIter()
		for goOn = err == nil; goOn && !found && members.Next(); {
			if n := len(members.Key()); n <= len(path) && path[:n] == string(members.Key()) && (n == len(path) || path[n] == '.') {
				found, goOn = m.findField(path[min(n+1, len(path)):], want, depth-1)
			} else {
				goOn = d.Skip() == nil
			}
		}
		return found, goOn && members.Err() == nil
	case path != "":
		return false, d.Skip() == nil
	case kind == jx.String:
		var err error
		m.text, err = d.StrAppend(m.text[:0])
		return err == nil && string(m.text) == want, err == nil
	}
	raw, err := d.Raw()
	return err == nil && string(raw) == want, err == nil
}
