package backup

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gregor/bench/harness"
	"gregor/bench/load"
	"gregor/test/kit"
)

const (
	// The ports of Apache Kafka and of SeaweedFS lie above the target's.
	sourcePortOffset = 100
	bucketPortOffset = 200
	// savedName is the topic that is saved, and restoredName its restored copy.
	savedName, restoredName = "saved", "restored"
	// keepAll is a retention that no case reaches.
	keepAll = 1 << 40
	// fillersAtOnce limits the connections that fill a topic.
	fillersAtOnce = 32
)

// lab is one case while it runs. The restores go into the server of the Target.
type lab struct {
	benchmark
	*harness.Target
	ctx     context.Context
	dir     string
	source  harness.Instance
	store   store
	disk    *diskLimit
	options []string // for each command
}

// series starts what a case needs, measures it, and cleans up.
func (b benchmark) series(ctx context.Context, t *harness.Target, disk *diskLimit) (err error) {
	b.partitions = t.Size(b.partitions, cmp.Or(b.smallPartitions, b.partitions))
	b.megabytes = t.Size(b.megabytes, b.smallMegabytes)
	l := &lab{benchmark: b, Target: t, ctx: ctx, source: t.Instance, disk: disk}
	if l.dir, err = os.MkdirTemp(t.Options.Dir, "backup-"); err != nil {
		return err
	}
	defer os.RemoveAll(l.dir)
	l.store = directory(filepath.Join(l.dir, "store"))
	if b.isS3 {
		s3, err := startBucket(ctx, filepath.Join(l.dir, "store"), t.Options.Port+bucketPortOffset)
		if err != nil {
			return err
		}
		defer s3.stop()
		l.store = s3
	}
	if b.fromApache {
		c := harness.Config{Dir: filepath.Join(l.dir, "source"), Port: t.Options.Port + sourcePortOffset, Extra: t.Case.Config.Extra}
		if l.source, err = (harness.Apache{}).Start(ctx, c); err != nil {
			return fmt.Errorf("start the source: %w", err)
		}
		defer l.source.Close()
	}
	if b.isEncrypted {
		if err := l.makeKey(); err != nil {
			return err
		}
	}
	if err := l.source.Create(ctx, harness.Topic{Name: savedName, Partitions: b.partitions, Keep: keepAll}); err != nil {
		return err
	}
	if err := l.fill(b.megabytes); err != nil {
		return err
	}
	return l.measure()
}

func (l *lab) makeKey() error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	encoded, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	file := filepath.Join(l.dir, "backup.key")
	l.options = []string{"--key", file}
	return os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: encoded}), 0o600)
}

// fill adds records of 1,000 bytes that cannot be compressed, in batches of up to 100.
func (l *lab) fill(megabytes int) error {
	each := max(1, megabytes*1000/l.partitions)
	records := min(each, 100)
	batch := load.Batch(records, 1000, time.Now().UnixMilli())
	addr := l.source.Addrs()[0]
	if l.partitions <= fillersAtOnce {
		return load.Fill(l.ctx, savedName, slices.Repeat([]string{addr}, l.partitions), batch, each/records)
	}
	var partitions []load.Partition
	for i := range int32(l.partitions) {
		partitions = append(partitions, load.Partition{Topic: savedName, Index: i, Leader: addr})
	}
	return load.WriteEach(l.ctx, partitions, batch)
}

// segments returns the segment files of a topic, and the sum of their sizes.
func (l *lab) segments(topic string) (files []string, sizeBytes int64, _ error) {
	sizes, err := fileSizes(l.Options.Dir)
	for path, size := range sizes {
		partition := filepath.Base(filepath.Dir(path))
		// The directory of a deleted partition has a suffix after a dot.
		if strings.HasPrefix(partition, topic+"-") && !strings.Contains(partition, ".") && strings.HasSuffix(path, ".log") {
			files = append(files, path)
			sizeBytes += size
		}
	}
	return files, sizeBytes, err
}

// usage is what a command has used.
type usage struct {
	cpu       time.Duration
	peakBytes int64
}

// command runs gregor backup. It polls the peak memory, because the figure that Linux reports at
// the end includes the memory of the parent.
func (l *lab) command(args ...string) (u usage, _ error) {
	cmd := exec.CommandContext(l.ctx, l.Options.Binary, slices.Concat([]string{"backup"}, args, l.options)...)
	cmd.Env = append(os.Environ(), l.store.environment()...)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		return u, err
	}
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case <-time.After(10 * time.Millisecond):
			u.peakBytes = max(u.peakBytes, kit.PeakBytes(cmd.Process.Pid))
		case err := <-ended:
			if err != nil {
				return u, fmt.Errorf("%s: %w\n%s", cmd, err, &out)
			}
			u.cpu = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
			return u, nil
		}
	}
}
