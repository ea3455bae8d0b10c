package host

import (
	"bytes"
	"os"
	"strconv"
	"sync"
	"time"
)

// cpuWindow is the shortest interval over which CPU usage is measured. Calls within it return the
// previous result, because shorter measurements are noise.
const cpuWindow = time.Second

// cpuTimes is the CPU time used up to one moment.
type cpuTimes struct {
	at      time.Time
	process time.Duration // By this process, summed over all CPUs.
	busy    uint64        // By the machine, in ticks, summed over all CPUs.
	idle    uint64
}

// cpuMeter measures how busy the process and the machine were since the last call. Any goroutine
// may use it.
type cpuMeter struct {
	read func() cpuTimes

	mu             sync.Mutex
	last           cpuTimes
	process, total float32
	measured       bool
}

func newCPUMeter(read func() cpuTimes) *cpuMeter { return &cpuMeter{read: read, last: read()} }

// usage returns CPU usage in percent. For the process 100 is one CPU, and for the machine it is all
// CPUs.
func (m *cpuMeter) usage() (process, total float32) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.read()
	if !m.measured || now.at.Sub(m.last.at) >= cpuWindow {
		m.process, m.total = usageBetween(m.last, now)
		m.last, m.measured = now, true
	}
	return m.process, m.total
}

func usageBetween(a, b cpuTimes) (process, total float32) {
	if wall := b.at.Sub(a.at); wall > 0 {
		process = float32(100 * float64(b.process-a.process) / float64(wall))
	}
	// The kernel's idle time can go back a little.
	busy, idle := float64(b.busy)-float64(a.busy), max(0, float64(b.idle)-float64(a.idle))
	if busy > 0 {
		total = float32(100 * busy / (busy + idle))
	}
	return process, total
}

func readCPUTimes() cpuTimes {
	t := cpuTimes{at: time.Now(), process: processTime()}
	stat, _ := os.ReadFile("/proc/stat")
	t.busy, t.idle = machineTicks(stat)
	return t
}

// machineTicks reads the first line of /proc/stat, which sums up all CPUs: user, nice,
// system, idle, iowait, irq, softirq, steal. The guest times behind them are included in user. Any
// other text gives zeros.
func machineTicks(stat []byte) (busy, idle uint64) {
	line, _, _ := bytes.Cut(stat, []byte("\n"))
	fields := bytes.Fields(line)
	if len(fields) < 9 || string(fields[0]) != "cpu" {
		return 0, 0
	}
	for i, f := range fields[1:9] {
		n, err := strconv.ParseUint(string(f), 10, 64)
		switch {
		case err != nil:
			return 0, 0
		case i == 3 || i == 4:
			idle += n
		default:
			busy += n
		}
	}
	return busy, idle
}
