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

// store returns the local directory that serves as the object store for --tiered.
func (s *start) store() string { return s.dir + clusterdir.StoreSuffix }

// formerDir returns the path that the data directory had when the cluster last started, or "". It
// reads the path from the first broker's gregor-node.json.
func (s *start) formerDir() string {
	for _, name := range []string{"", string(clusterdir.Plain) + "1", string(clusterdir.Secured) + "1"} {
		// Ignore a damaged file here. The broker reports it when it starts.
		nodeState, _ := membership.ReadNodeState(vfs.OS{}, filepath.Join(s.dir, name))
		if nodeState == nil {
			continue
		}
		for _, known := range nodeState.Directories {
			if known.ID == nodeState.DirectoryID {
				return filepath.Clean(strings.TrimSuffix(known.Path, name))
			}
		}
	}
	return ""
}

// leftStore returns the former path of the data directory if it was copied or renamed without its
// tiered store. Otherwise it returns "".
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

// prepareStore creates the directory that serves as the remote store, if --tiered is set.
//
// The store lies next to the data directory. If the user has copied or renamed only the data
// directory, prepareStore copies the store to the new place. It keeps the old store, because
// another copy of the data directory may need it.
//
// The store is copied even without --tiered. A later run could not find it, because the broker
// forgets the data directory's old path once it has started.
func (s *start) prepareStore() error {
	if err := s.checkLeftover(); err != nil {
		return err
	}
	if former := s.leftStore(); former != "" {
		from := former + clusterdir.StoreSuffix
		fmt.Fprintf(s.io.Out, "This data was in %s. Copying its store to %s; it no longer uses %s.\n", former, s.store(), from)
		if err := clusterdir.CreateWhole(s.store(), func(dir string) error { return copyStore(from, dir) }); err != nil {
			return fmt.Errorf("cannot copy the store %s: %w; stop the brokers that use it and try again, or move it to %s",
				from, err, s.store())
		}
	}
	if !s.tiered.Seen() {
		return nil
	}
	return createPrivateStore(s.store())
}

// copyStore copies a tiered store. It syncs the copy, because the user may delete the original
// right away.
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

// storeSettings returns a broker's key=value settings for --tiered. The intervals are short, so
// that the user can watch segments move.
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

// withStore inserts the path of the tiered store into the startup message.
func (s *start) withStore(text string) string {
	if !s.tiered.Seen() {
		return text
	}
	line := "Topics that are created with --config remote.storage.enable=true copy their full segments to " +
		tool.FromHere(s.store()) + ".\n\n"
	return strings.Replace(text, "Ctrl-C ends", line+"Ctrl-C ends", 1)
}
