package harness

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Usage is the resource usage during a measurement.
type Usage struct {
	Elapsed time.Duration
	Server  time.Duration // processor time of all of the server's processes
	JIT     time.Duration // processor time of Java's compilers, if excluded from Server
	Client  time.Duration // processor time of this process, the load generator
	Machine time.Duration // processor time of the machine, with interrupts and kernel threads
	RSSAnon int64         // anonymous resident bytes of all server processes, at the end
	RSSFile int64         // resident bytes of the server's mapped files, such as indexes
	RSSMost int64         // total resident bytes of the largest server process
}

// Cores converts processor time to the average number of busy cores.
func (u Usage) Cores(used time.Duration) float64 { return used.Seconds() / u.Elapsed.Seconds() }

type meter struct {
	pids                         []int
	withoutJIT                   bool
	started                      time.Time
	server, jit, client, machine time.Duration
}

func newMeter(pids []int, withoutJIT bool) *meter {
	m := &meter{pids: pids, withoutJIT: withoutJIT}
	m.server, m.jit = m.used()
	m.client, m.machine = CPU(os.Getpid()), machineCPU()
	m.started = time.Now()
	return m
}

func (m *meter) used() (server, jit time.Duration) {
	for _, pid := range m.pids {
		if m.withoutJIT {
			jit += compilerCPU(pid)
		}
		server += CPU(pid)
	}
	return server - jit, jit
}

func (m *meter) stop() Usage {
	u := Usage{Elapsed: time.Since(m.started), Client: CPU(os.Getpid()) - m.client, Machine: machineCPU() - m.machine}
	server, jit := m.used()
	u.Server, u.JIT = server-m.server, jit-m.jit
	for _, pid := range m.pids {
		anon, file := Resident(pid)
		u.RSSAnon += anon
		u.RSSFile += file
		u.RSSMost = max(u.RSSMost, anon+file)
	}
	return u
}

const tick = time.Second / 100 // the unit of times in /proc, on every Linux that Go supports

// compilerCPU returns the CPU time of a JVM's JIT compiler threads. It looks for "CompilerThre",
// because Linux truncates thread names to 15 bytes.
func compilerCPU(pid int) (sum time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
	for _, thread := range threads {
		name, _ := os.ReadFile(thread + "/comm")
		if strings.Contains(string(name), "CompilerThre") {
			ns, _ := numberAfter(thread+"/schedstat", "")
			sum += time.Duration(ns)
		}
	}
	return sum
}

// numberAfter reads the number that follows a label in a file of /proc.
func numberAfter(path, label string) (n int64, err error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return 0, err
	}
	_, rest, _ := strings.Cut(string(b), label)
	if _, err := fmt.Sscan(rest, &n); err != nil {
		return 0, fmt.Errorf("%s has no number after %q: %w", path, label, err)
	}
	return n, nil
}

// machineCPU returns the busy time of all processors since boot. It excludes idle, iowait and steal
// time.
func machineCPU() (sum time.Duration) {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0
	}
	line, _, _ := strings.Cut(string(b), "\n")
	for i, f := range strings.Fields(line) {
		if i == 4 || i == 5 || i > 7 || i == 0 {
			// Skip the "cpu" label and the idle, iowait, steal and guest times. Guest time is
			// already included in user time.
			continue
		}
		n, _ := strconv.ParseInt(f, 10, 64)
		sum += time.Duration(n) * tick
	}
	return sum
}

// Resident returns a process's resident memory in bytes, split into anonymous and file-backed
// memory. Shared memory counts as file-backed.
func Resident(pid int) (anon, file int64) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0, 0
	}
	for line := range strings.Lines(string(b)) {
		f := strings.Fields(line)
		if len(f) < 2 {
			continue
		}
		kb, _ := strconv.ParseInt(f[1], 10, 64)
		switch f[0] {
		case "RssAnon:":
			anon += kb << 10
		case "RssFile:", "RssShmem:":
			file += kb << 10
		}
	}
	return anon, file
}
