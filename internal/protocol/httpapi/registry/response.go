package registry

import (
	"bytes"
	"encoding/json"
	"iter"
	"net/http"
	"strings"

	"galgo/internal/protocol/httpapi"
)

// mediaTypes are the API's names for JSON, the preferred one first.
var mediaTypes = []string{"application/vnd.schemaregistry.v1+json", "application/vnd.schemaregistry+json", "application/json"}

func mediaTypeFor(r *httpapi.Request) string {
	for _, kind := range mediaTypes {
		if strings.Contains(r.Header.Get("Accept"), kind) {
			return kind
		}
	}
	return mediaTypes[0]
}

type (
	object = map[string]any
	// list is a JSON array that is written while it is read, so that its length costs no memory.
	list iter.Seq[any]
	// schemaText is sent as it is.
	schemaText string
)

// page selects a part of a list. A limit below 1 is none.
type page struct{ offset, limit int }

// pageOf lists a page of the elements, each as show returns it.
func pageOf[T any](p page, all iter.Seq[T], show func(T) any) list {
	return func(yield func(any) bool) {
		n := -p.offset
		for element := range all {
			if n++; n > 0 && (!yield(show(element)) || n == p.limit) {
				return
			}
		}
	}
}

func itself[T any](v T) any { return v }

const (
	// pieceSize is how much of a list is gathered for one write.
	pieceSize = 8 << 10
	// textCopies is the memory to reserve for each byte of a schema that is being encoded.
	textCopies = 3
)

func respond(r *httpapi.Request, result any) error {
	var body bytes.Buffer
	switch result := result.(type) {
	case nil:
		return r.NoContent()
	case list:
		return respondWithList(r, result)
	case schemaText:
		if err := r.ReserveGrowth(len(result)); err != nil {
			return err
		}
		body.WriteString(string(result))
	default:
		if err := encode(r, &body, result); err != nil {
			return err
		}
	}
	return r.Bytes(http.StatusOK, mediaTypeFor(r), body.Bytes())
}

func respondWithList(r *httpapi.Request, all list) error {
	r.Begin(http.StatusOK, mediaTypeFor(r))
	piece, separator := bytes.NewBufferString("["), ""
	for element := range all {
		piece.WriteString(separator)
		separator = ","
		if err := encode(r, piece, element); err != nil {
			return err
		}
		if piece.Len() >= pieceSize {
			if _, err := r.Write(piece.Bytes()); err != nil {
				return err
			}
			piece = new(bytes.Buffer) // It may have grown to the size of a schema.
			r.ReleaseMemory()
		}
	}
	_, err := r.Write(append(piece.Bytes(), ']'))
	return err
}

func encode(r *httpapi.Request, to *bytes.Buffer, v any) error {
	s, isSchema := v.(*schemaBody)
	if isSchema {
		return encodeSchema(r, to, s)
	}
	e := json.NewEncoder(to)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return err
	}
	to.Truncate(to.Len() - len("\n"))
	return nil
}

func encodeSchema(r *httpapi.Request, to *bytes.Buffer, s *schemaBody) error {
	// The reservation for a request's schema covers the response too. A refusal would come after the registration.
	if r.Method != http.MethodPost {
		err := r.ReserveGrowth(textCopies * len(s.Schema))
		if err != nil {
			return err
		}
	}
	const otherMembers = 256
	to.Grow(len(s.Schema) + len(s.Schema)/2 + otherMembers) // Most schemas have many quotes to escape.
	to.Write(s.appendJSON(to.AvailableBuffer()))
	return nil
}
