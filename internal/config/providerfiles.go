package config

import (
	"fmt"
	"sync"
	"time"

	"gregor/internal/base/properties"
)

const (
	// maxProvidedBytes limits the size of one file that a provider reads, and of one value after
	// its references are replaced.
	maxProvidedBytes = 4 << 20
	// maxRunTimeBytes limits the total size of the files that one update of the dynamic settings
	// reads, and the total size of the resulting values.
	maxRunTimeBytes = 16 << 20
	// readTimeout limits the total time that config providers spend reading files during one update
	// of the dynamic settings. These reads block the metadata loader.
	readTimeout = 3 * time.Second
	// maxPendingReads limits the reads that have timed out but not returned. Each of them occupies
	// a goroutine.
	maxPendingReads = 8
)

// readFunc reads a file for a config provider. If regularOnly is set, it refuses pipes and devices.
type readFunc func(path string, regularOnly bool) ([]byte, error)

// readOwnFile reads a file that the operator has named. Unless regularOnly is set, the file may be
// a pipe, for example from a shell's process substitution.
func readOwnFile(path string, regularOnly bool) ([]byte, error) {
	if regularOnly {
		return properties.ReadRegularFile(path, maxProvidedBytes)
	}
	return properties.ReadFile(path, maxProvidedBytes)
}

// providerFiles reads files for the config providers while the ${...} references of one
// configuration are resolved. It parses each properties file only once.
type providerFiles struct {
	bytes  readFunc
	parsed map[string]map[string]string
}

func newProviderFiles(read readFunc) *providerFiles {
	return &providerFiles{bytes: read, parsed: map[string]map[string]string{}}
}

func (f *providerFiles) properties(path string) (map[string]string, error) {
	if props, ok := f.parsed[path]; ok {
		return props, nil
	}
	data, err := f.bytes(path, false)
	if err != nil {
		return nil, err
	}
	props, err := properties.Parse(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	f.parsed[path] = props
	return props, nil
}

// timedReader reads, with a timeout, files whose paths clients have chosen. Even a regular file can
// block for ever, on a network file system or in /proc. Such a read cannot be interrupted, so it is
// abandoned, and further reads of that path fail immediately until it returns.
type timedReader struct {
	read readFunc // read defaults to readOwnFile.

	mu      sync.Mutex
	pending map[string]bool // pending contains the paths of abandoned reads that are still running.
}

// begin returns a function whose reads together take at most readTimeout and about maxRunTimeBytes.
func (r *timedReader) begin() readFunc {
	deadline := time.Now().Add(readTimeout)
	total := 0
	return func(path string, _ bool) ([]byte, error) {
		if total > maxRunTimeBytes {
			return nil, fmt.Errorf("the files of all references are larger than %d bytes", maxRunTimeBytes)
		}
		data, err := r.readUntil(path, deadline)
		total += len(data)
		return data, err
	}
}

func (r *timedReader) readUntil(path string, deadline time.Time) ([]byte, error) {
	late := fmt.Errorf("%s is not read within %v", path, readTimeout)
	r.mu.Lock()
	hangs := r.pending[path] || len(r.pending) >= maxPendingReads
	r.mu.Unlock()
	if hangs || !time.Now().Before(deadline) {
		return nil, late
	}
	read := r.read
	if read == nil {
		read = readOwnFile
	}
	var data []byte
	var err error
	done := make(chan struct{})
	go func() {
		data, err = read(path, true)
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.pending, path)
		close(done)
	}()
	select {
	case <-done:
		return data, err
	case <-time.After(time.Until(deadline)):
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	select {
	case <-done:
		return data, err
	default:
	}
	if r.pending == nil {
		r.pending = map[string]bool{}
	}
	r.pending[path] = true
	return nil, late
}
