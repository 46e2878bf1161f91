package revocation

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/userfile"
	"gregor/internal/base/vfs"
)

// scanEvery is the minimum interval between two checks of the CRL files for changes.
const scanEvery = time.Second

// files holds the CRLs from ssl.crl.location, and reloads them when their files change.
type files struct {
	locations []string
	log       *slog.Logger
	byIssuer  atomic.Pointer[map[string][]*list]
	faults    atomic.Pointer[[]string] // problems that the last scan found

	mu      sync.Mutex // held while files are read; guards what follows
	scanned time.Time
	// paths maps each entry of ssl.crl.location to the files found there.
	paths    map[string][]string
	read     map[string]*file // by path
	inUse    []*list
	reported map[string]bool // warnings of the last scan, which are not logged again
}

// file is the cached result of reading one CRL file.
type file struct {
	info  vfs.Stamp
	lists []*list // if err is set, the CRLs from the last successful read
	err   error
}

// openFiles reads the CRL files for the first time. Unlike a reload, it fails if any file cannot be
// read.
func openFiles(locations []string, log *slog.Logger) (*files, error) {
	f := &files{locations: locations, log: log, paths: map[string][]string{}}
	if faults := f.scan(); len(faults) > 0 {
		return nil, fmt.Errorf("%s: %w", locationKey, faults[0])
	}
	f.report(nil)
	return f, nil
}

// of returns the CRLs of an issuer. While one caller reloads changed files, other callers get the
// previous CRLs.
func (f *files) of(issuer string) []*list {
	f.refresh()
	return (*f.byIssuer.Load())[issuer]
}

// refresh scans the files for changes, unless the last scan was recent or another goroutine is
// scanning.
func (f *files) refresh() {
	if !f.mu.TryLock() {
		return
	}
	defer f.mu.Unlock()
	if time.Since(f.scanned) >= scanEvery {
		f.report(f.scan())
	}
}

// scan reads the files that have changed. A file that cannot be read keeps its previous CRLs, which
// still expire as usual.
func (f *files) scan() (faults []error) {
	read := map[string]*file{}
	for _, location := range f.locations {
		paths, err := filesAt(location)
		if err != nil {
			faults = append(faults, err)
			paths = f.paths[location]
		}
		f.paths[location] = paths
		found := false
		for _, path := range paths {
			file := readFile(path, f.read[path], path != location)
			if file.err != nil && err == nil {
				faults = append(faults, file.err)
			}
			read[path] = file
			found = found || len(file.lists) > 0 || file.err != nil
		}
		if !found && err == nil {
			faults = append(faults, fmt.Errorf("the directory %s has no revocation list", location))
		}
	}
	if f.read == nil || !maps.Equal(read, f.read) {
		f.publish(read)
	}
	f.scanned = time.Now()
	return faults
}

func (f *files) publish(read map[string]*file) {
	var lists []*list
	for _, path := range slices.Sorted(maps.Keys(read)) {
		lists = append(lists, read[path].lists...)
	}
	for _, kept := range rolledBack(f.inUse, lists, time.Now()) {
		f.log.Warn("a revocation list was replaced by an older one; the newer one stays in force until a restart",
			"file", kept.source, "issued", formatTime(kept.header.ThisUpdate))
		lists = append(lists, kept)
	}
	byIssuer := map[string][]*list{}
	for _, l := range lists {
		byIssuer[l.issuer] = append(byIssuer[l.issuer], l)
		if f.read != nil && !slices.Contains(f.inUse, l) {
			f.log.Info("revocation list read", "file", l.source, "revoked", len(l.offsets), "valid_until", formatTime(l.header.NextUpdate))
		}
	}
	f.read, f.inUse = read, lists
	f.byIssuer.Store(&byIssuer)
}

// report logs a warning for each read error, and for each CRL that has expired or is in the last
// tenth of its validity. It does not repeat a warning while the cause persists.
func (f *files) report(faults []error) {
	reported := map[string]bool{}
	warn := func(message, cause string) {
		if !f.reported[cause] && !reported[cause] {
			f.log.Warn(message, "error", cause)
		}
		reported[cause] = true
	}
	for _, err := range faults {
		warn("revocation lists cannot be read; the old ones stay in force until they expire", err.Error())
	}
	now := time.Now()
	for _, l := range f.inUse {
		err, end := l.checkTime(now), l.header.NextUpdate
		switch {
		case err == nil && end.Sub(now) > end.Sub(l.header.ThisUpdate)/10:
		case slices.ContainsFunc(f.inUse, func(other *list) bool { return other.replaces(l, now) }):
		case err == nil:
			warn("a revocation list expires soon, and then cannot confirm any certificate; replace it",
				l.source+" expires at "+formatTime(end))
		default:
			warn("a revocation list is out of date, so it cannot confirm any certificate; replace it", l.source+" "+err.Error())
		}
	}
	f.reported = reported
	f.faults.Store(new(slices.Sorted(maps.Keys(reported))))
}

// filesAt returns the files in a directory, or location itself if it is a file. It skips hidden
// files, which editors and Kubernetes create for their own use.
func filesAt(location string) (paths []string, err error) {
	info, err := userfile.Stat(location)
	if err != nil {
		return nil, err
	}
	if !info.IsDir() {
		return []string{location}, nil
	}
	entries, err := userfile.ReadDir(location)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), ".") {
			paths = append(paths, filepath.Join(location, e.Name()))
		}
	}
	return paths, err
}

// readFile reads the CRLs in a file. If the file is unchanged, it returns the result of the
// previous read, which the caller passes in. If the file was found by listing a directory
// (inDirectory), it may be a certificate or a key instead, and is then ignored.
func readFile(path string, before *file, inDirectory bool) *file {
	if before == nil {
		before = &file{}
	}
	info, err := vfs.StampOf(path)
	if err != nil {
		return &file{lists: before.lists, err: err}
	}
	if info.Equal(before.info) {
		return before
	}
	mayBeOther := inDirectory && before.lists == nil && !strings.EqualFold(filepath.Ext(path), ".crl")
	if mayBeOther && !info.Mode().IsRegular() {
		return &file{info: info}
	}
	if info.Size() > maxListBytes {
		return &file{info: info, lists: before.lists, err: fmt.Errorf("%s has more than %d MB", path, maxListBytes>>20)}
	}
	data, err := userfile.ReadRegular(path, maxListBytes)
	if err != nil {
		return &file{lists: before.lists, err: err} // leave info unset, so that the next scan retries
	}
	lists, err := parseLists(data, path)
	switch {
	case err == nil:
		return &file{info: info, lists: lists}
	case mayBeOther && errors.Is(err, errNoList):
		return &file{info: info}
	}
	return &file{info: info, lists: before.lists, err: fmt.Errorf("%s: %w", path, err)}
}
