//go:build linux

package test

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

const agedRegistryPort = 8081

// agedSchemas is a client of the schema registry, with the rights of Kafka's clients.
type agedSchemas struct {
	c    *agedChaos
	http http.Client

	mu       sync.Mutex
	proposed int
	fields   map[int]string // by the acknowledged ids, the field that only that schema has
}

type registryResponse struct {
	ID     int
	Schema string
}

// useSchemas registers schemas at all machines in turn, also during the steps. After each, every node must have the newest.
func (c *agedChaos) useSchemas() {
	transport := &http.Transport{DialContext: c.connect, DisableKeepAlives: true}
	s := &agedSchemas{c: c, http: http.Client{Transport: transport, Timeout: 5 * time.Second}, fields: map[int]string{}}
	c.schemas = s
	c.clients.readers.Go(func() {
		for i := 0; c.restored.ctx.Err() == nil; i++ {
			_, _ = s.register(i % len(c.f)) // The machine may have no node, or one in trouble.
			time.Sleep(500 * time.Millisecond)
		}
	})
	c.afterStep = append(c.afterStep, func() {
		id := s.mustRegister()
		for _, n := range c.nodes {
			s.mustRead(n, id)
		}
	})
}

// call fails the trial for a refusal. It returns the other errors, which trouble explains.
func (s *agedSchemas) call(machine int, method, path, body string) (r registryResponse, _ error) {
	req, _ := http.NewRequest(method, fmt.Sprintf("http://%s:%d%s", s.c.f[machine].host.ip, agedRegistryPort, path), strings.NewReader(body))
	req.SetBasicAuth("app", "secret")
	req.Header.Set("Content-Type", "application/json")
	resp, err := s.http.Do(req)
	if err != nil {
		return r, err
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body) // A part of it is no JSON.
	if resp.StatusCode == http.StatusOK {
		err = json.Unmarshal(text, &r)
		return r, err
	}
	if err = fmt.Errorf("%s %s: %s %s", method, req.URL, resp.Status, text); resp.StatusCode < 500 && resp.StatusCode != http.StatusTooManyRequests {
		s.c.t.Error(err)
	}
	return r, err
}

func (s *agedSchemas) register(machine int) (id int, _ error) {
	s.mu.Lock()
	s.proposed++
	field := fmt.Sprintf(`"f%d"`, s.proposed)
	s.mu.Unlock()
	text := `{"type":"record","name":"R","fields":[{"name":` + field + `,"type":"int","default":0}]}`
	r, err := s.call(machine, "POST", "/subjects/app.restored-value/versions", fmt.Sprintf(`{"schema":%q}`, text))
	if err != nil {
		return 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if other, given := s.fields[r.ID]; given {
		s.c.t.Errorf("the id %d is given to the schemas with the fields %s and %s", r.ID, other, field)
	}
	s.fields[r.ID] = field
	return r.ID, nil
}

func (s *agedSchemas) mustRegister() (id int) {
	s.c.await("a schema is registered", agedPatience, func() string {
		var err error
		if id, err = s.register(s.c.nodes[0].machine); err != nil {
			return err.Error()
		}
		return ""
	})
	return id
}

func (s *agedSchemas) mustRead(n *agedNode, ids ...int) {
	fields := s.acknowledged()
	s.c.await(n.name+" has the schemas", agedPatience, func() string {
		for ; len(ids) > 0; ids = ids[1:] {
			r, err := s.call(n.machine, "GET", fmt.Sprint("/schemas/ids/", ids[0]), "")
			if err != nil {
				return err.Error()
			}
			if field := fields[ids[0]]; !strings.Contains(r.Schema, field) {
				s.c.t.Fatalf("at %s the schema %d is %s, want one with the field %s", n.name, ids[0], r.Schema, field)
			}
		}
		return ""
	})
}

func (s *agedSchemas) acknowledged() map[int]string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.fields)
}

// verify reads the schemas of a backup, and registers one that the backup lacks. A restored cluster must not give its id again.
func (s *agedSchemas) verify(saved map[int]string) {
	s.mustRead(s.c.nodes[len(s.c.nodes)-1], slices.Sorted(maps.Keys(saved))...)
	s.mustRegister()
}
