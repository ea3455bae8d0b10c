package cli

import (
	"encoding/json"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/position"
	"galgo/internal/protocol/iggy/wire"
)

// Each partition of the scripted server has the messages of polledMessages.
const scriptedFirst, scriptedEnd = 10, 12

func scriptedOffset(from galgo.PollingStrategy) uint64 {
	switch from.Kind {
	case galgo.PollFromOffset:
		return min(max(from.Value, scriptedFirst), scriptedEnd)
	case galgo.PollLast:
		return scriptedEnd - min(from.Value, scriptedEnd-scriptedFirst)
	}
	return scriptedFirst
}

// scriptFetches makes each partition offer the messages of a poll to a reader that has not passed them.
func scriptFetches(s *clienttest.Server, polled []byte) {
	s.Handle(wire.CommandFetch, func(r *clienttest.Request) clienttest.Answer {
		asked, _ := wire.DecodeFetchRequest(r.Body)
		prefix, batches, _ := wire.DecodePollPrefix(polled)
		var sections []wire.FetchSection
		var all []byte
		for _, t := range asked.Targets {
			section := wire.FetchSection{Partition: t.Partition, CurrentOffset: prefix.CurrentOffset}
			if t.Strategy.Value <= scriptedFirst {
				section.Count, section.Bytes, all = prefix.Count, uint32(len(batches)), append(all, batches...)
			}
			sections = append(sections, section)
		}
		return clienttest.OK(append(wire.AppendFetchSections(nil, sections), all...))
	})
}

// furnishReports scripts the reads that galgo has beyond Iggy's commands. Most have nothing to report.
func furnishReports(s *clienttest.Server) {
	for _, c := range []wire.Command{
		wire.CommandGetRetention, wire.CommandGetOffsets, wire.CommandGetUncommitted, wire.CommandGetPrincipal, wire.CommandCheckKeys,
		wire.CommandGetLevel, wire.CommandGetDamage, wire.CommandGetTransfers, wire.CommandFindSuccessor, wire.CommandGetReplicas,
		wire.Command(adminapi.ListProblems.Command), wire.Command(adminapi.ListACLs.Command), wire.Command(adminapi.ListMoves.Command),
	} {
		s.Script(c, clienttest.OK([]byte("null")))
	}
	s.Script(wire.Command(adminapi.CheckSeek.Command), clienttest.OK(nil))
	s.Script(wire.Command(adminapi.ListTokenLinks.Command), clienttest.OK([]byte("{}")))
	connections, _ := json.Marshal(adminapi.ConnectionPage{Clients: []adminapi.Connection{
		{Node: "n", ID: 7, Protocol: "iggy", Transport: "tcp", UserID: new(uint32(0)), User: "iggy", Address: "127.0.0.1:50000", Groups: []string{"workers"}},
		{Node: "n", ID: 8, Protocol: "iggy", Transport: "tcp", Address: "[::1]:1", Groups: []string{}},
	}})
	s.Script(wire.Command(adminapi.ListConnections.Command), clienttest.OK(connections))
	s.Handle(wire.CommandLocate, func(r *clienttest.Request) clienttest.Answer {
		asked, _ := wire.DecodeLocateRequest(r.Body)
		var found []wire.Location
		for _, t := range asked.Targets {
			found = append(found, wire.Location{Incarnation: 1, First: scriptedFirst, End: scriptedEnd, Offset: scriptedOffset(t.Strategy), Commit: wire.NoCommit})
		}
		return clienttest.OK(wire.AppendLocations(nil, found))
	})
	s.Handle(wire.CommandMeasure, func(r *clienttest.Request) clienttest.Answer {
		asked, _ := wire.DecodeMeasureRequest(r.Body)
		var found []position.Answer
		for _, t := range asked.Targets {
			offset := scriptedOffset(galgo.FromOffset(uint64(max(int64(scriptedOffset(t.From))+t.Skip, 0))))
			found = append(found, position.Answer{Offset: offset, Count: position.Count{Messages: scriptedOffset(galgo.FromOffset(max(t.CountTo, offset))) - offset}})
		}
		body, _ := json.Marshal(found)
		return clienttest.OK(body)
	})
}
