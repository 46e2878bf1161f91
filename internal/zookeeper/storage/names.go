package storage

import (
	"cmp"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/vfs"
)

const (
	versionDir     = "version-2"
	logPrefix      = "log."
	snapshotPrefix = "snapshot."
	// tmpPrefix marks a temporary file. A suffix would not work, because ZooKeeper would mistake
	// snapshot.5.tmp for a snapshot.
	tmpPrefix = "tmp."
	gzSuffix  = ".gz"
)

// zxidFile is a file with a zxid in its name.
type zxidFile struct {
	path string
	zxid int64
}

func logName(zxid int64) string { return logPrefix + strconv.FormatUint(uint64(zxid), 16) }

func snapshotName(zxid int64, gzip bool) string {
	name := snapshotPrefix + strconv.FormatUint(uint64(zxid), 16)
	if gzip {
		name += gzSuffix
	}
	return name
}

// list returns the files with a prefix, sorted by zxid. It ignores files with other names.
func list(fsys vfs.FS, dir, prefix string) ([]zxidFile, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var files []zxidFile
	for _, e := range entries {
		rest, ok := strings.CutPrefix(e.Name(), prefix)
		if !ok || e.IsDir() {
			continue
		}
		hex, _, _ := strings.Cut(rest, ".")
		if zxid, err := strconv.ParseInt(hex, 16, 64); err == nil && zxid >= 0 {
			files = append(files, zxidFile{filepath.Join(dir, e.Name()), zxid})
		}
	}
	slices.SortFunc(files, func(a, b zxidFile) int { return cmp.Compare(a.zxid, b.zxid) })
	return files, nil
}
