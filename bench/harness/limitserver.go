package harness

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"gregor/bench/limit"
)

// Limit runs the minimal server of package limit, which shows the best speed that any broker could
// reach on this hardware. The server runs in a second process of this program.
type Limit struct {
	// Disk makes the server sync full segments to disk. Otherwise they are deleted while they are
	// still only in the page cache.
	Disk bool
}

// Name is "limit" or "limit-disk".
func (l Limit) Name() string {
	if l.Disk {
		return LimitName + "-disk"
	}
	return LimitName
}

// Has reports whether this server takes part in a benchmark case. It cannot run the production
// cases. With Disk set it runs only the case "large", because syncing matters only if many segments
// roll.
func (l Limit) Has(c *Case) bool { return !c.Production && (!l.Disk || c.Name == "large") }

// limitInstance restarts its process for every topic, because the partition count and the flush
// setting are process arguments.
type limitInstance struct {
	*Process
	config Config
	addr   string
	disk   bool
}

// Start starts a process.
func (s Limit) Start(ctx context.Context, c Config) (Instance, error) {
	if c.Nodes > 1 {
		return nil, ErrNotThisOne
	}
	l := &limitInstance{config: c, disk: s.Disk, addr: fmt.Sprintf("localhost:%d", c.Port)}
	return l, l.start(ctx, Topic{Partitions: 1})
}

func (l *limitInstance) start(ctx context.Context, t Topic) (err error) {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	cmd := exec.Command(self, "limit", l.addr, filepath.Join(l.config.Dir, "data"), strconv.Itoa(t.Partitions), strconv.FormatBool(t.Flush),
		strconv.FormatInt(t.retain(), 10), strconv.FormatInt(t.segment(), 10), strconv.FormatBool(l.disk))
	if l.Process, err = StartProcess(cmd, l.config.Dir); err != nil {
		return err
	}
	if err := l.Ready(ctx, l.addr); err != nil {
		l.Kill()
		return err
	}
	return nil
}

// ServeLimit is the main function of the limit server's process. limitInstance.start supplies the
// arguments.
func ServeLimit(ctx context.Context, args []string) error {
	if len(args) != 7 {
		return errors.New("limit ADDR DIR PARTITIONS FLUSH RETAIN SEGMENT DISK")
	}
	partitions, err := strconv.Atoi(args[2])
	if err != nil {
		return err
	}
	flush, err := strconv.ParseBool(args[3])
	if err != nil {
		return err
	}
	retain, err := strconv.ParseInt(args[4], 10, 64)
	if err != nil {
		return err
	}
	segment, err := strconv.ParseInt(args[5], 10, 64)
	if err != nil {
		return err
	}
	s, err := limit.Start(ctx, limit.Options{
		Addr: args[0], Dir: args[1], Partitions: partitions, Flush: flush,
		SegmentBytes: segment, RetainBytes: retain, SyncFull: args[6] == "true",
	})
	if err != nil {
		return err
	}
	<-ctx.Done()
	return s.Close()
}

func (l *limitInstance) Addrs() []string { return []string{l.addr} }
func (l *limitInstance) Pids() []int     { return []int{l.Pid()} }

func (l *limitInstance) Create(ctx context.Context, t Topic) error {
	l.Kill()
	return l.start(ctx, t)
}

func (l *limitInstance) Drop(_ context.Context, t Topic) error {
	found, err := filepath.Glob(filepath.Join(l.config.Dir, "data", t.Name+"-*"))
	for _, dir := range found {
		err = errors.Join(err, os.RemoveAll(dir))
	}
	return err
}

func (l *limitInstance) Close() error {
	l.Kill()
	return nil
}
