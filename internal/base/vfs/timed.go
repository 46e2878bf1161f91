package vfs

import "time"

// Timed is like OS, but calls Synced with the duration of each File.Sync.
type Timed struct {
	OS
	Synced func(time.Duration)
}

type timedFile struct {
	File
	synced func(time.Duration)
}

func (t Timed) timed(f File, err error) (File, error) {
	if err != nil {
		return nil, err
	}
	return &timedFile{f, t.Synced}, nil
}

// OpenWrite implements FS.
func (t Timed) OpenWrite(name string) (File, error) { return t.timed(t.OS.OpenWrite(name)) }

// Reopen implements FS.
func (t Timed) Reopen(name string) (File, error) { return t.timed(t.OS.Reopen(name)) }

// Create implements FS.
func (t Timed) Create(name string) (File, error) { return t.timed(t.OS.Create(name)) }

func (f *timedFile) Sync() error {
	began := time.Now()
	err := f.File.Sync()
	f.synced(time.Since(began))
	return err
}
