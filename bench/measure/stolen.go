package measure

import (
	"fmt"
	"os"
)

// Ticks is the time of all processors since the system started, in ticks of the kernel's clock.
type Ticks struct {
	Used   uint64 // by this machine
	Stolen uint64 // wanted by this machine, but given to others by its hypervisor
}

// ReadTicks returns the current Ticks.
func ReadTicks() (Ticks, error) {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return Ticks{}, err
	}
	return parseTicks(string(stat))
}

func parseTicks(stat string) (Ticks, error) {
	var user, nice, system, idle, ioWait, irq, softIRQ, steal uint64
	if _, err := fmt.Sscanf(stat, "cpu %d %d %d %d %d %d %d %d", &user, &nice, &system, &idle, &ioWait, &irq, &softIRQ, &steal); err != nil {
		return Ticks{}, fmt.Errorf("read /proc/stat: %w", err)
	}
	return Ticks{Used: user + nice + system + irq + softIRQ, Stolen: steal}, nil
}

// StolenSince returns the share of the wanted time that was stolen since an earlier moment.
func (t Ticks) StolenSince(earlier Ticks) float64 {
	stolen := t.Stolen - earlier.Stolen
	return float64(stolen) / float64(max(stolen+t.Used-earlier.Used, 1))
}
