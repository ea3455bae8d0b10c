package job

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"galgo"
)

// BenchmarkPost compares a job with the plainest request of the same body. Both include the time of the service.
func BenchmarkPost(b *testing.B) {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(io.Discard, r.Body) }))
	defer server.Close()
	u, err := ParseURL(server.URL)
	if err != nil {
		b.Fatal(err)
	}
	s := NewService(u, http.Header{}, ServiceTimeout, 1)
	defer s.Close()
	r := &galgo.Record{Topic: "shop.orders", Offset: 12345, Key: []byte("customer-7"), Value: []byte(`{"note":"` + string(bytes.Repeat([]byte("a"), 320)) + `"}`)}
	b.Run("job", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			header, _ := Headers("mail", r, "", 1)
			err := s.Post(b.Context(), r.Value, header)
			if err != nil {
				b.Fatal(err)
			}
		}
	})
	b.Run("direct", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			response, err := server.Client().Post(server.URL, "application/json", bytes.NewReader(r.Value))
			if err != nil {
				b.Fatal(err)
			}
			response.Body.Close()
		}
	})
}
