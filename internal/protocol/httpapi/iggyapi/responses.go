package iggyapi

import (
	"encoding/json"
	"iter"
	"net/http"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

const jsonType = "application/json"

// change runs a metadata change, unless a parameter was invalid.
func (p *params) change(op schema.Operation, fields schema.Body) ([]byte, error) {
	if p.err != nil {
		return nil, p.err
	}
	return p.r.Change(op, fields)
}

// changeBy is like change, for a metadata change that has its own broker method.
func (p *params) changeBy(run func(*broker.Session, broker.RequestID) metadata.Response) ([]byte, error) {
	if p.err != nil {
		return nil, p.err
	}
	return p.r.ChangeBy(run)
}

// changing returns the route for a change that responds with 204.
func changing(op schema.Operation, fields func(*params) schema.Body) handler {
	return func(r *httpapi.Request) error {
		p := paramsOf(r)
		if _, err := p.change(op, fields(p)); err != nil {
			return err
		}
		return r.NoContent()
	}
}

// creating returns the route for a change that responds with the created resource.
func creating[T, J any](op schema.Operation, fields func(*params) schema.Body, decode func([]byte) (T, error), as func(*params, T) J) handler {
	return func(r *httpapi.Request) error {
		p := paramsOf(r)
		payload, err := p.change(op, fields(p))
		if err != nil {
			return err
		}
		return respondCreated(r, payload, decode, func(made T) J { return as(p, made) })
	}
}

func respondCreated[T, J any](r *httpapi.Request, payload []byte, decode func([]byte) (T, error), as func(T) J) error {
	made, err := decode(payload)
	if err != nil {
		return err
	}
	return r.JSON(http.StatusOK, as(made))
}

// lookUp reads the metadata, unless a parameter was invalid.
func lookUp[T any](p *params, find func(*broker.Query) (T, galgo.Code)) (found T, err error) {
	if p.err != nil {
		return found, p.err
	}
	q, err := p.r.Query()
	if err != nil {
		return found, err
	}
	q.RequireComplete() // Earlier SDKs ignore the options of a topic, and a request does not tell the SDK's release.
	found, code := find(q)
	return found, p.r.Refusal(code)
}

func respondOne[T, J any](p *params, as func(T) J, find func(*broker.Query) (T, galgo.Code)) error {
	found, err := lookUp(p, find)
	if err != nil {
		return err
	}
	return p.r.JSON(http.StatusOK, as(found))
}

// respondList streams an array during the iteration, because the API has no pagination.
func respondList[T, J any](p *params, as func(T) J, find func(*broker.Query) (iter.Seq[T], galgo.Code)) error {
	all, err := lookUp(p, find)
	if err != nil {
		return err
	}
	return respondInPieces(p.r, func(w *pieces) {
		w.text("[")
		comma := ""
		for v := range all {
			var item []byte
			item, w.err = json.Marshal(as(v))
			if w.err != nil {
				return
			}
			w.b, comma = append(append(w.b, comma...), item...), ","
			w.spill()
			if w.err != nil {
				return
			}
		}
		w.text("]\n")
	})
}

// each converts a slice. The result is never nil: clients refuse null for an array.
func each[T, J any](all []T, as func(T) J) []J {
	out := make([]J, len(all))
	for i := range all {
		out[i] = as(all[i])
	}
	return out
}

// asNumbers keeps encoding/json from writing bytes as base64.
func asNumbers(bytes []byte) []int { return each(bytes, func(b byte) int { return int(b) }) }
