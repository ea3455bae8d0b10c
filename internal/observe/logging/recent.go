package logging

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	recentMax     = 64   // Distinct messages.
	recentTextMax = 1000 // Characters of a message, and of its details.
	recentMinutes = 60
)

// Warning summarizes the warnings or errors of the last hour that have the same message.
type Warning struct {
	Level   slog.Level
	Message string
	Details string    // The attributes of the latest record.
	Time    time.Time // The time of the latest record.
	Count   uint64
	// Numbers has those attributes of the latest record that are unsigned integers, such as the id of a consensus group.
	Numbers map[string]uint64
}

// Recent keeps the warnings and errors of the last hour. Records with the same message share one
// entry, so a flood of them evicts no other message. The zero value is ready to use.
type Recent struct {
	mu    sync.Mutex
	kinds []*tally // Least recently logged first.
	total uint64
}

type tally struct {
	Warning
	minutes [recentMinutes]struct{ minute, count int64 }
}

// Beside returns a logger that writes to log and to r.
func (r *Recent) Beside(log *slog.Logger) *slog.Logger {
	return slog.New(slog.NewMultiHandler(log.Handler(), recentHandler{to: r}))
}

func (r *Recent) add(w Warning) {
	r.mu.Lock()
	defer r.mu.Unlock()
	var t *tally
	if at := slices.IndexFunc(r.kinds, func(t *tally) bool { return t.Message == w.Message && t.Level == w.Level }); at >= 0 {
		t = r.kinds[at]
		r.kinds = slices.Delete(r.kinds, at, at+1)
	} else {
		t = new(tally)
		if len(r.kinds) == recentMax {
			r.kinds = slices.Delete(r.kinds, 0, 1)
		}
	}
	minute := max(0, w.Time.Unix()/60)
	slot := &t.minutes[minute%recentMinutes]
	if slot.minute != minute {
		slot.minute, slot.count = minute, 0
	}
	slot.count++
	t.Warning, r.kinds, r.total = w, append(r.kinds, t), r.total+1
}

// Warnings returns the entries of the last hour, newest first.
func (r *Recent) Warnings() (all []Warning) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now().Unix() / 60
	for _, t := range slices.Backward(r.kinds) {
		w := t.Warning
		for _, slot := range t.minutes {
			if slot.minute > now-recentMinutes {
				w.Count += uint64(slot.count)
			}
		}
		if w.Count > 0 {
			all = append(all, w)
		}
	}
	return all
}

// Total counts the records since the start.
func (r *Recent) Total() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.total
}

type recentHandler struct {
	to             *Recent
	group, details string
}

func (recentHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}

func (h recentHandler) Handle(_ context.Context, record slog.Record) error {
	numbers := map[string]uint64{}
	for a := range record.Attrs {
		h.note(a)
		if v := reflect.ValueOf(a.Value.Any()); v.CanUint() { // slog does not recognise named integer types.
			numbers[a.Key] = v.Uint()
		}
	}
	cut := func(text string) string { return fmt.Sprintf("%.*s", recentTextMax, strings.TrimSpace(text)) }
	h.to.add(Warning{Level: record.Level, Message: cut(record.Message), Details: cut(h.details), Time: record.Time, Numbers: numbers})
	return nil
}

// Private is the value of an attribute that Recent leaves out, because users with few permissions can read its entries.
type Private string

func (h *recentHandler) note(a slog.Attr) {
	if _, private := a.Value.Any().(Private); private {
		return
	}
	a.Value = a.Value.Resolve()
	if a.Value.Kind() != slog.KindGroup {
		h.details += " " + h.group + replace(nil, a).String()
		return
	}
	for _, inner := range a.Value.Group() {
		h.note(slog.Attr{Key: a.Key + "." + inner.Key, Value: inner.Value})
	}
}

func (h recentHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	for _, a := range attrs {
		h.note(a)
	}
	return h
}

func (h recentHandler) WithGroup(name string) slog.Handler {
	h.group += name + "."
	return h
}
