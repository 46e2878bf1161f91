package logdirs

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/storage/log/logio"
)

// Each log directory has a run file, .gregor_run, which lists the logs of the running broker. After
// a restart, the broker uses it to tell whether any log was removed or replaced. The file is valid
// only until the machine reboots, so it is never synced. The broker writes it after loading the
// logs, and then appends to it. Its lines are:
//
//	 boot ID          the boot id of the machine
//	 dirs WORD        a fingerprint of the set of log directories
//	 since EPOCH      no record was lost since this broker epoch; the last such line wins
//	 log NAME WORD    a partition's directory, and the identity of its partition.metadata
//	 gone NAME        a partition's directory that the broker has removed

// runRecord is the parsed content of .gregor_run.
type runRecord struct {
	dirs  string
	since int64
	logs  map[string]string
}

// logIdentity returns a string without spaces that distinguishes a partition's directory from its
// copies. It uses the file system's identity of partition.metadata, because that file is written
// only once.
func logIdentity(fsys vfs.FS, path string) string {
	return logio.IdentityOf(fsys, filepath.Join(path, logfile.PartitionMetadataFile))
}

// decodeRun parses .gregor_run. It returns nil if the file is damaged, or was written before the
// last reboot.
func decodeRun(b []byte, boot string) *runRecord {
	rest, ok := strings.CutPrefix(string(b), "boot "+boot+"\n")
	if !ok || boot == "" {
		return nil
	}
	r := &runRecord{since: -1, logs: map[string]string{}}
	for line := range strings.Lines(rest) {
		f := strings.Fields(line)
		switch {
		case !strings.HasSuffix(line, "\n"):
			return nil
		case len(f) == 2 && f[0] == "dirs":
			r.dirs = f[1]
		case len(f) == 2 && f[0] == "since":
			since, err := strconv.ParseInt(f[1], 10, 64)
			if err != nil {
				return nil
			}
			r.since = since
		case len(f) == 3 && f[0] == "log":
			r.logs[f[1]] = f[2]
		case len(f) == 2 && f[0] == "gone":
			delete(r.logs, f[1])
		default:
			return nil
		}
	}
	return r
}

// resume reads the run file of the previous process, and prepares f for appending to it. It returns
// nil if there is no valid file.
func (f *runFile) resume(fsys vfs.FS, dir string) *runRecord {
	path := filepath.Join(dir, logfile.RunFileName)
	b, err := logio.ReadFile(fsys, path)
	if logio.IsNotExist(err) {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fs, f.path, f.size = fsys, path, int64(len(b))
	if err != nil {
		f.discard()
		return nil
	}
	return decodeRun(b, fsys.BootID())
}

// release makes f ignore all further writes.
func (f *runFile) release() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fs = nil
}

// runFile writes .gregor_run, the list of the logs that a process has in one directory. The zero
// value ignores all writes. After an error the file is removed, because a missing file is safe, and
// an incomplete file would mislead the next start.
type runFile struct {
	mu   sync.Mutex
	fs   vfs.FS // fs is nil while writes are ignored.
	path string
	size int64
}

// begin replaces the previous process's .gregor_run with the content r.
func (f *runFile) begin(fsys vfs.FS, dir string, r runRecord) {
	b := fmt.Appendf(nil, "boot %s\ndirs %s\nsince %d\n", fsys.BootID(), r.dirs, r.since)
	for name, identity := range r.logs {
		b = fmt.Appendf(b, "log %s %s\n", name, identity)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.fs, f.path, f.size = fsys, filepath.Join(dir, logfile.RunFileName), int64(len(b))
	if err := vfs.ReplaceFile(fsys, f.path, b, vfs.Unsynced); err != nil {
		f.discard()
	}
}

func (f *runFile) setSince(epoch int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.append(fmt.Sprintf("since %d\n", epoch))
}

// add records a partition's directory. It must be called before records are appended to that log.
func (f *runFile) add(path string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.fs != nil {
		f.append(fmt.Sprintf("log %s %s\n", filepath.Base(path), logIdentity(f.fs, path)))
	}
}

// remove records in the file that the log at path is gone. It is called before the log's directory
// is renamed.
func (f *runFile) remove(path string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.append(fmt.Sprintf("gone %s\n", filepath.Base(path)))
}

func (f *runFile) append(line string) {
	if f.fs == nil {
		return
	}
	err := logio.UpdateFile(f.fs, f.path, func(file vfs.File) error {
		_, err := file.WriteAt([]byte(line), f.size)
		return err
	})
	f.size += int64(len(line))
	if err != nil {
		f.discard()
	}
}

// discard removes the file and stops writing. This works even without free space or descriptors.
func (f *runFile) discard() {
	_ = logio.RemoveFile(f.fs, f.path) // This fails only if the disk has failed.
	f.fs = nil
}
