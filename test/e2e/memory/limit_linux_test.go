package memory

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"gregor/bench/load"
	"gregor/internal/protocol/record"
	"gregor/test/kit"
	"gregor/test/kit/zookeeper"
)

// inContainer makes the servers of this test find a memory limit. The files only stand for a
// control group, so nothing but the server itself keeps its memory below the limit.
func inContainer(t *testing.T, limitMiB int64) {
	root := t.TempDir()
	for name, text := range map[string]string{
		"proc/self/cgroup":             "0::/pod/container",
		"proc/self/mountinfo":          "30 25 0:26 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw",
		"sys/fs/cgroup/pod/memory.max": fmt.Sprint(limitMiB << 20),
	} {
		file := filepath.Join(root, name)
		kit.Must(t, os.MkdirAll(filepath.Dir(file), 0o755))
		kit.Must(t, os.WriteFile(file, []byte(text+"\n"), 0o644))
	}
	t.Setenv("GREGOR_CGROUP_ROOT", root)
	t.Setenv("GOMEMLIMIT", "")
}

// expectPeakBelow checks the kernel's record of the highest resident memory, which includes the
// program's code, and begins a new record.
func expectPeakBelow(t *testing.T, pid int, limitMiB int64) {
	t.Helper()
	peakMiB := kit.PeakBytes(pid) >> 20
	kit.ResetPeak(pid)
	t.Logf("at most %d MiB were resident", peakMiB)
	if peakMiB == 0 || peakMiB >= limitMiB {
		t.Errorf("got %d MiB, want less than %d MiB", peakMiB, limitMiB)
	}
}

func TestBrokerStaysBelowItsMemoryLimit(t *testing.T) {
	now := time.Now().UnixMilli()
	loads := []struct {
		name           string
		batch          []byte
		conns, batches int // for each 256 MiB
		topic          []string
	}{
		{"batches of 8 MB", load.Batch(1000, 8000, now), 50, 1, nil},
		{"batches of 900 KB", load.Batch(1000, 900, now), 400, kit.Size(1, 3), nil},
		{"zstd", load.Compressed(record.Zstd, 1000, 3000, now), kit.Size(100, 400), 1, nil},
		{"recompression", load.Compressed(record.LZ4, 1000, 1000, now), kit.Size(100, 400), 1, []string{"compression.type", "zstd"}},
	}
	for _, limitMiB := range kit.Size([]int64{256}, []int64{256, 512}) {
		t.Run(fmt.Sprint(limitMiB, " MiB"), func(t *testing.T) {
			inContainer(t, limitMiB)
			s := kit.Start(t, kit.Options{Ours: true, Extra: []string{
				"message.max.bytes=10000000", "log.segment.bytes=33554432", "log.retention.bytes=67108864",
				"log.retention.check.interval.ms=100", "log.segment.delete.delay.ms=0",
			}})
			for i, l := range loads {
				t.Run(l.name, func(t *testing.T) {
					topic := strconv.Itoa(i)
					kit.CreateTopic(t, s.Addr, topic, 1, l.topic...)
					p := load.Produce{
						Addrs: []string{s.Addr}, Topic: topic, Acks: -1, Batch: l.batch, PerBatch: 1000,
						Conns: l.conns * int(limitMiB/256), InFlight: 1, Count: l.batches, Time: kit.Patience,
					}
					if made, err := p.Run(t.Context()); err != nil || int(made.Requests) != p.Conns*p.Count {
						t.Fatalf("got %+v, %v, want %d answers", made, err, p.Conns*p.Count)
					}
					expectPeakBelow(t, s.Pid(), limitMiB)
				})
			}
		})
	}
}

func TestZooKeeperStaysBelowItsMemoryLimit(t *testing.T) {
	kit.SoakOnly(t) // It syncs hundreds of megabytes.
	const limitMiB, clients, znodesEach = 256, 20, 8
	inContainer(t, limitMiB)
	z := zookeeper.Start(t, zookeeper.Options{})
	data := load.Random(1_000_000)
	var wg sync.WaitGroup
	for client := range clients {
		c, err := zookeeper.Dial(z.Addr, zookeeper.Hello{TimeoutMs: 40_000})
		kit.Must(t, err)
		defer c.Close()
		wg.Go(func() {
			for i := range 2 * znodesEach {
				path := fmt.Sprintf("/%d-%d", client, i%znodesEach)
				request := zookeeper.SetData(path, data, -1)
				if i < znodesEach {
					request = zookeeper.Create(zookeeper.OpCreate, path, data, zookeeper.Open, 0, 0)
				}
				if reply, err := c.Do(request); err != nil || reply.Err != 0 {
					t.Errorf("%s: got the code %d, %v", path, reply.Err, err)
					return
				}
			}
		})
	}
	wg.Wait()
	expectPeakBelow(t, z.Pid(), limitMiB)
}

func TestZooKeeperLogsWhatItMakesOfTheLimit(t *testing.T) {
	inContainer(t, 256)
	z := zookeeper.Start(t, zookeeper.Options{})
	kit.AwaitText(t, z.Log, "container_mib=256 heap_mib=204", "source=/sys/fs/cgroup/pod/memory.max")
}

func TestGOMEMLIMITReplacesTheLimitOfTheContainer(t *testing.T) {
	inContainer(t, 256)
	s := kit.Start(t, kit.Options{Ours: true, Env: []string{"GOMEMLIMIT=1GiB"}})
	kit.AwaitText(t, s.Log, "heap_mib=1024 buffers_percent=50 source=GOMEMLIMIT")
}
