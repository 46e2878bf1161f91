package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"gregor/bench/harness"
	"gregor/internal/tiered/inventory"
)

const (
	// The folders of the store.
	backupFolder, plainFolder = "backup", "plain"
	// filesAtOnce is the number of files that a plain copy works on side by side.
	filesAtOnce = 4
)

func (l *lab) measure() (err error) {
	if l.isCompared {
		err = l.WarmRounds(l.round)
	} else {
		err = l.Once(l.round)
	}
	if err != nil {
		return err
	}
	return l.Once(l.secondBackup)
}

// round measures a first backup and a restore, and leaves the backup in the store.
func (l *lab) round() (harness.Figures, error) {
	if err := l.store.remove(l.ctx, backupFolder); err != nil {
		return nil, err
	}
	files, sizeBytes, err := l.segments(savedName)
	if err != nil {
		return nil, err
	}
	var saved, loaded usage
	saving, err := l.timed(func() (err error) {
		saved, err = l.create()
		return err
	})
	if err != nil {
		return nil, err
	}
	loading, err := l.timed(func() (err error) {
		loaded, err = l.command("restore", "--bootstrap-server", l.Addrs()[0], "--from", l.store.url(backupFolder),
			"--topics", savedName, "--as", restoredName, "--execute")
		return err
	})
	if err != nil {
		return nil, err
	}
	if _, restoredBytes, err := l.segments(restoredName); err != nil || restoredBytes != sizeBytes {
		return nil, errors.Join(err, fmt.Errorf("the restore has brought back %d of %d bytes", restoredBytes, sizeBytes))
	}
	megabytes := float64(sizeBytes) / 1e6
	f := harness.Figures{
		saveSeconds: saving, saveMBps: megabytes / saving, saveCPU: saved.cpu.Seconds(), saveMemory: float64(saved.peakBytes) / 1e6,
		loadSeconds: loading, loadMBps: megabytes / loading, loadCPU: loaded.cpu.Seconds(), loadMemory: float64(loaded.peakBytes) / 1e6,
	}
	if !l.isCompared {
		return f, nil
	}
	if err := l.Drop(l.ctx, harness.Topic{Name: restoredName, Partitions: l.partitions}); err != nil {
		return nil, err
	}
	uploading, downloading, err := l.plainCopy(files)
	return f.Add(harness.Figures{
		uploadMBps: megabytes / uploading, harness.SaveShare: uploading / saving,
		downloadMBps: megabytes / downloading, harness.LoadShare: downloading / loading,
	}), err
}

func (l *lab) create() (usage, error) {
	return l.command("create", "--bootstrap-server", l.source.Addrs()[0], "--to", l.store.url(backupFolder), "--topics", savedName)
}

// plainCopy copies files to the store and back, and returns the seconds for each direction.
func (l *lab) plainCopy(files []string) (uploading, downloading float64, err error) {
	back := filepath.Join(l.dir, plainFolder)
	each := func(do func(ctx context.Context, i int, key string) error) (float64, error) {
		return l.timed(func() error {
			return inventory.InParallel(l.ctx, len(files), filesAtOnce, func(ctx context.Context, i int) error {
				return do(ctx, i, fmt.Sprint(plainFolder, "/", i))
			})
		})
	}
	uploading, err = each(func(ctx context.Context, i int, key string) error { return l.store.upload(ctx, files[i], key) })
	if err != nil {
		return 0, 0, err
	}
	downloading, err = each(func(ctx context.Context, i int, key string) error {
		return l.store.download(ctx, key, filepath.Join(back, fmt.Sprint(i)))
	})
	return uploading, downloading, errors.Join(err, os.RemoveAll(back), l.store.remove(l.ctx, plainFolder))
}

// timed returns the seconds until work has ended and all that it has written is on the disk.
func (l *lab) timed(work func() error) (float64, error) {
	sync := func() error { return exec.CommandContext(l.ctx, "sync").Run() }
	if err := errors.Join(sync(), l.TouchMemory(l.ctx, l.Options.Touch)); err != nil {
		return 0, err
	}
	if l.isCompared && !l.hasFastDisk {
		if err := l.disk.set(diskBytesPerSecond); err != nil {
			return 0, err
		}
		defer func() { _ = l.disk.set(0) }() // The same write has just succeeded.
	}
	defer l.Measured()() // for the profile
	began := time.Now()
	err := errors.Join(work(), sync())
	return time.Since(began).Seconds(), err
}

// secondBackup adds a tenth to the topic, and compares the new objects with the new records.
func (l *lab) secondBackup() (harness.Figures, error) {
	before, errStore := l.store.sizes(l.ctx, backupFolder)
	_, oldBytes, errTopic := l.segments(savedName)
	if err := errors.Join(errStore, errTopic, l.fill(l.megabytes/10)); err != nil {
		return nil, err
	}
	if _, err := l.create(); err != nil {
		return nil, err
	}
	after, errStore := l.store.sizes(l.ctx, backupFolder)
	_, allBytes, errTopic := l.segments(savedName)
	var writtenBytes int64
	for key, size := range after {
		if _, isOld := before[key]; !isOld && !strings.Contains(key, "/generations/") {
			writtenBytes += size
		}
	}
	return harness.Figures{growth: float64(writtenBytes) / float64(allBytes-oldBytes)}, errors.Join(errStore, errTopic)
}
