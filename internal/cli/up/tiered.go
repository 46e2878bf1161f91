package up

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/cli/clusterdir"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/node/membership"
)

// store is the directory that stands in for a bucket.
func (s *start) store() string { return s.dir + clusterdir.StoreSuffix }

// formerDir returns the path under which the data last ran, as its first broker remembers it, or "".
func (s *start) formerDir() string {
	for _, name := range []string{"", string(clusterdir.Plain) + "1", string(clusterdir.Secured) + "1"} {
		memory, _ := membership.ReadMemory(vfs.OS{}, filepath.Join(s.dir, name)) // the broker reports a damaged one
		if memory == nil {
			continue
		}
		for _, known := range memory.Directories {
			if known.ID == memory.DirectoryID {
				return filepath.Clean(strings.TrimSuffix(known.Path, name))
			}
		}
	}
	return ""
}

// leftStore returns the former path of the data if its store is still beside that path and not beside the present one, or "".
func (s *start) leftStore() (former string) {
	former = s.formerDir()
	if former == "" || hasFiles(s.store()) || !hasFiles(former+clusterdir.StoreSuffix) {
		return ""
	}
	return former
}

func hasFiles(dir string) bool {
	entries, _ := os.ReadDir(dir)
	return len(entries) > 0
}

// prepareStore creates the store if the options ask for one. Data that was copied or renamed without its store gets a copy of that,
// even without the option, because this start makes the broker forget the former path. The old store is never used or moved: there
// may be other copies of the data.
func (s *start) prepareStore() error {
	if err := s.checkLeftover(); err != nil {
		return err
	}
	if former := s.leftStore(); former != "" {
		from := former + clusterdir.StoreSuffix
		fmt.Fprintf(s.io.Out, "This data was in %s. Copying its store to %s; it no longer uses %s.\n", former, s.store(), from)
		if err := clusterdir.CreateWhole(s.store(), func(dir string) error { return copyStore(from, dir) }); err != nil {
			return fmt.Errorf("cannot copy the store %s: %w; stop the brokers that use it and try again, or move it to %s", from, err, s.store())
		}
	}
	if !s.tiered.Seen() {
		return nil
	}
	return createPrivateStore(s.store())
}

// copyStore syncs the copy, because the user may remove the old store at once.
func copyStore(from, to string) error {
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return err
	}
	if err := (storeNote{Unclaimed: true}).write(to); err != nil {
		return err
	}
	return filepath.WalkDir(to, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return vfs.OS{}.SyncDir(path)
		}
		f, err := os.OpenFile(path, os.O_WRONLY, 0)
		if err != nil {
			return err
		}
		return errors.Join(f.Sync(), f.Close())
	})
}

// storeSettings returns the properties of a broker, as key=value. The intervals are short, so that one can watch the segments move.
func (s *start) storeSettings() []string {
	if !s.tiered.Seen() {
		return nil
	}
	return []string{
		config.StoreURLKey + "=" + config.FileURL(s.store()),
		"remote.log.manager.task.interval.ms=1000",
		"remote.log.backup.interval.ms=5000",
		"log.retention.check.interval.ms=1000",
	}
}

// withStore adds the store to the text after a start.
func (s *start) withStore(text string) string {
	if !s.tiered.Seen() {
		return text
	}
	line := "Topics that are created with --config remote.storage.enable=true copy their full segments to " + tool.FromHere(s.store()) + ".\n\n"
	return strings.Replace(text, "Ctrl-C ends", line+"Ctrl-C ends", 1)
}
