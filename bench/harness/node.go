package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// Node is one process of gregor or of Apache Kafka.
type Node interface {
	Pid() int
	Kill()
	Shutdown(ctx context.Context) error
	Restart(ctx context.Context) error
	// Segments lists the segment files of the topics whose names have a prefix.
	Segments(prefix string) []string
	// Evict removes the files that Segments lists from the page cache.
	Evict(prefix string) error
	// DiskBytes returns how much the process has read from disks.
	DiskBytes() (int64, error)
}

// Node returns the broker process that listens on Addrs()[i]. It is meant for servers
// without authentication.
func (t *Target) Node(i int) Node {
	if c, ok := t.Instance.(*cluster); ok {
		return c.nodes[i]
	}
	return t.Instance.(*broker)
}

func (b *broker) DiskBytes() (int64, error) {
	return numberAfter(fmt.Sprintf("/proc/%d/io", b.Pid()), "read_bytes:")
}

func (b *broker) Segments(prefix string) []string {
	segments, _ := filepath.Glob(filepath.Join(b.dirs[0], prefix+"*", "*.log"))
	return segments
}

func (b *broker) Evict(prefix string) error {
	segments := b.Segments(prefix)
	if len(segments) == 0 {
		return fmt.Errorf("%s has no segment of a topic %s*", b.dirs[0], prefix)
	}
	for _, name := range segments {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		if err := errors.Join(f.Sync(), dropCleanPages(f), f.Close()); err != nil {
			return fmt.Errorf("evict %s: %w", name, err)
		}
	}
	return nil
}
