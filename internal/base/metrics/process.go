package metrics

import (
	"bytes"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	runtimemetrics "runtime/metrics"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/buildinfo"
)

// Process adds the metrics of the operating system and of Go's runtime. The heap, threads and GC
// pauses use the JVM's metric names, because existing Kafka dashboards query those names.
func Process(p *Page) {
	build := Label("version", buildinfo.Version()).With("commit", buildinfo.Commit())
	p.Add("gregor_build_info").Int(build, 1)
	p.Add("gregor_time_seconds").Float("", float64(time.Now().UnixMilli())/1e3)
	samples := []runtimemetrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	runtimemetrics.Read(samples)
	memory := p.Add("jvm_memory_used_bytes")
	memory.Int(Label("area", "heap"), int64(samples[0].Value.Uint64()))
	memory.Int(Label("area", "nonheap"), int64(samples[1].Value.Uint64()))
	var gc debug.GCStats
	debug.ReadGCStats(&gc)
	pauses := p.Add("jvm_gc_collection_seconds")
	pauses.line("_count", Label("gc", "go"), fmt.Append(nil, gc.NumGC))
	pauses.line("_sum", Label("gc", "go"), fmt.Append(nil, gc.PauseTotal.Seconds()))
	p.Add("go_goroutines").Int("", int64(runtime.NumGoroutine()))

	if runtime.GOOS != "linux" {
		return
	}
	p.Add("jvm_threads_current").Count("", ProcValue("status", "Threads:"))
	p.Add("process_resident_memory_bytes").Count("", ProcValue("status", "VmRSS:")<<10)
	p.Add("process_max_fds").Count("", ProcValue("limits", "Max open files"))
	p.Add("process_open_fds").Count("", openFiles())
	p.Add("process_cpu_seconds_total").Float("", CPUSeconds())
}

// ProcValue finds the line of /proc/self/file that starts with name, and returns the number that
// follows. It returns -1 if there is no such line.
func ProcValue(file, name string) (n int64) {
	text, _ := os.ReadFile("/proc/self/" + file)
	_, rest, _ := strings.Cut(string(text), "\n"+name)
	if _, err := fmt.Sscan(rest, &n); err != nil {
		return -1
	}
	return n
}

// CPUSeconds returns the processor time of this process. It is [Unknown] except on Linux.
func CPUSeconds() float64 {
	text, _ := os.ReadFile("/proc/self/stat")
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:]))
	if len(fields) < 13 {
		return Unknown()
	}
	user, _ := strconv.ParseFloat(fields[11], 64)
	system, _ := strconv.ParseFloat(fields[12], 64)
	return (user + system) / 100
}

func openFiles() int64 {
	// Since Linux 6.2 the size of this directory is the number of open descriptors.
	if info, err := os.Stat("/proc/self/fd"); err == nil && info.Size() > 0 {
		return info.Size()
	}
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		return -1
	}
	return int64(len(entries))
}
