package memory

import (
	"math"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
	"testing/fstest"

	"gregor/internal/base/health"
)

func TestLowestLimitOfTheOwnGroupsCounts(t *testing.T) {
	v1 := func(top string) string {
		return "38 36 0:33 / /cpu rw - cgroup cgroup rw,cpu\n40 36 0:36 " + top + " /v1 ro master:9 - cgroup cgroup rw,memory\n"
	}
	const v2, none = "46 36 0:42 / /v2 rw shared:4 - cgroup2 cgroup2 rw,nsdelegate\n", "9223372036854771712"
	for _, c := range []struct {
		name, groups, mounts, files string
		want                        Limit
	}{
		{name: "no control groups"},
		{"v2 container", "0::/", v2, "v2/memory.max=500;v2/memory.high=max", Limit{500, "/v2/memory.max"}},
		{"v2 without a limit", "0::/", v2, "v2/memory.max=max", Limit{}},
		{"MemoryMax", "0::/s/unit", v2, "v2/s/unit/memory.max=500;v2/s/other/memory.max=1", Limit{500, "/v2/s/unit/memory.max"}},
		{"MemoryHigh", "0::/u", v2, "v2/u/memory.max=500;v2/u/memory.high=400", Limit{400, "/v2/u/memory.high"}},
		{"lower parent", "0::/pod/a:b/c", v2, "v2/pod/a:b/c/memory.max=500;v2/pod/memory.max=300", Limit{300, "/v2/pod/memory.max"}},
		{"outside the namespace", "0::/../other", v2, "v2/memory.max=500", Limit{}},
		{"v1 container", "4:memory:/docker/a", v1("/docker/a"), "v1/memory.limit_in_bytes=5", Limit{5, "/v1/memory.limit_in_bytes"}},
		{"v1 without a limit", "4:memory:/", v1("/"), "v1/memory.limit_in_bytes=" + none, Limit{}},
		{"v1 hidden parent", `4:memory:/a\x2db`, v1(`/a\134x2db`),
			"v1/memory.limit_in_bytes=" + none + ";v1/memory.stat=rss 1\nhierarchical_memory_limit 7", Limit{7, "/v1/memory.stat"}},
		{"mount of another group", "4:memory:/docker/ab", v1("/docker/a"), "v1/memory.limit_in_bytes=5", Limit{}},
		{"both versions", "0::/\n4:memory:/a", v2 + v1("/"), "v1/a/memory.limit_in_bytes=5", Limit{5, "/v1/a/memory.limit_in_bytes"}},
		{"invalid files", "x\n0::/", "1 - \n" + v2, "v2/memory.max=-1;v2/memory.high=", Limit{}},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.groups + "\n")}, "proc/self/mountinfo": {Data: []byte(c.mounts)}}
		for file := range strings.SplitSeq(c.files, ";") {
			name, text, _ := strings.Cut(file, "=")
			root[name] = &fstest.MapFile{Data: []byte(text + "\n")}
		}
		if got := ContainerLimit(root); got != c.want {
			t.Errorf("%s: got %v, want %v", c.name, got, c.want)
		}
	}
}

func TestBuffersShrinkWithTheHeapLimit(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for _, c := range []struct{ heap, buffer, requests int64 }{
		{math.MaxInt64, 128 << 20, -1},
		{8 << 30, 128 << 20, 2 << 30},
		{256 << 20, 16 << 20, 64 << 20},
		{32 << 20, 4 << 20, 16 << 20},
	} {
		debug.SetMemoryLimit(c.heap)
		if buffer, requests := Fit[int64](128<<20), RequestBytes(); buffer != c.buffer || requests != c.requests {
			t.Errorf("got a buffer of %d and %d for requests, want %+v", buffer, requests, c)
		}
	}
}

func TestFullHeapIsAProblemUntilItIsFreed(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(100 << 20))
	isLow := func() (low bool) {
		runtime.GC()
		ReportProblems(func(p health.Problem) { low = p.Kind == health.MemoryLow })
		return low
	}
	held := make([]byte, 85<<20)
	if !isLow() {
		t.Error("85 of 100 MiB are no problem")
	}
	runtime.KeepAlive(held)
	if isLow() {
		t.Error("an empty heap is a problem")
	}
}
