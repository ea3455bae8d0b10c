package host

import "testing"

// The figures of the machine and the process are plausible.
func TestHostStats(t *testing.T) {
	s := NewMeter("1.2.3-dev", nil).Stats()
	if s.TotalMemory == 0 || s.AvailableMemory == 0 || s.AvailableMemory > s.TotalMemory || s.MemoryUsage > s.TotalMemory {
		t.Errorf("memory: process %d, available %d, total %d", s.MemoryUsage, s.AvailableMemory, s.TotalMemory)
	}
	if s.TotalCPUUsage < 0 || s.TotalCPUUsage > 100 || s.CPUUsage < 0 {
		t.Errorf("CPU: process %v %%, machine %v %%", s.CPUUsage, s.TotalCPUUsage)
	}
	if s.ServerVersion != "1.2.3-dev" || s.ProcessID == 0 || s.ThreadsCount == 0 || s.StartTime == 0 {
		t.Errorf("process: version %s, id %d, threads %d, start %d", s.ServerVersion, s.ProcessID, s.ThreadsCount, s.StartTime)
	}
}
