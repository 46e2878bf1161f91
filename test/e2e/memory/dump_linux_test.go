package memory

import (
	"crypto/rand"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/protocol/record"
	"gregor/internal/protocol/request"
	"gregor/test/kit"
)

var dumpMB = flag.Int("dump-mb", kit.Size(200, 2000), "the size of the records that are dumped and loaded; needs three times as much disk")

func TestDumpAndLoadStayUnder150MB(t *testing.T) {
	for name, c := range map[string]struct {
		partitions, recordsPerBatch int
		codec                       record.Codec
	}{
		"one partition":     {1, 1000, record.None},
		"1000 partitions":   {1000, 200, record.None},
		"highly compressed": {4, 200_000, record.Gzip},
	} {
		t.Run(name, func(t *testing.T) {
			s := kit.Start(t, kit.Options{Ours: true})
			kit.CreateTopic(t, s.Addr, "large", c.partitions, "max.message.bytes", "4000000")
			batches := max(1, *dumpMB*1000/c.recordsPerBatch)
			repeatBatch(t, s.Addr, kilobyteRecords(c.recordsPerBatch, c.codec), batches, c.partitions)
			file := filepath.Join(t.TempDir(), "large.dump")
			for _, args := range [][]string{{"dump", "large"}, {"load", "copy"}} {
				peak, output := peakOfTool(t, append(args, "--file", file, "--bootstrap-server", s.Addr)...)
				t.Logf("%s: %d MB at the peak", args[0], peak/1e6)
				if want := fmt.Sprintf("ed %d records", batches*c.recordsPerBatch); peak >= 150e6 || !strings.Contains(output, want) {
					t.Errorf("%s took %d bytes, want under 150 MB and %q in:\n%s", args[0], peak, want, output)
				}
			}
		})
	}
}

// kilobyteRecords returns a batch in which all values are the same 1,000 bytes.
func kilobyteRecords(count int, codec record.Codec) record.Batch {
	value := make([]byte, 1000)
	copy(value, rand.Text())
	b := record.NewBuilder(record.BuilderOptions{Codec: codec})
	for range count {
		b.Append(time.Now().UnixMilli(), nil, value)
	}
	return b.Build()
}

func repeatBatch(t *testing.T, addr string, b record.Batch, count, partitions int) {
	c := kit.Client(t, addr)
	topic := request.Topic{Name: "large", ID: kit.MustGet(request.Metadata(t.Context(), c, "large")).Topics[0].TopicID}
	for i := range count {
		kit.Retry(t, func() error {
			_, err := request.Produce(t.Context(), c, topic, int32(i%partitions), b, time.Minute)
			return err
		})
	}
}

// peakOfTool samples the kernel's high-water mark while a tool runs. The resource usage of an ended
// child would include the memory that this process had when it started the child.
func peakOfTool(t *testing.T, args ...string) (peakBytes int64, output string) {
	p := kit.StartProcess(t, exec.Command(kit.Binary(t), args...))
	for {
		select {
		case <-p.Done():
			return peakBytes, p.Out.String()
		case <-time.After(5 * time.Millisecond):
			peakBytes = max(peakBytes, kit.PeakBytes(p.Cmd.Process.Pid))
		}
	}
}
