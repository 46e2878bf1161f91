package config

import (
	"fmt"
	"sync"
	"time"

	"gregor/internal/base/properties"
)

const (
	// maxProvidedBytes limits a file of a provider, and a value whose references are replaced.
	maxProvidedBytes = 4 << 20
	// maxRunTimeBytes limits all that is read for the settings that were made at run time, and all that is made of it.
	maxRunTimeBytes = 16 << 20
	// readTimeout is how long all files of such settings may take together. The loader of the metadata waits for them.
	readTimeout = 3 * time.Second
	// maxPendingReads is the number of files that may hang, each with a goroutine.
	maxPendingReads = 8
)

// readFunc reads a file of a provider. With regularOnly it refuses pipes and devices.
type readFunc func(path string, regularOnly bool) ([]byte, error)

// readOwnFile reads a file that the operator has named. It may be a pipe, such as that of a shell's process substitution.
func readOwnFile(path string, regularOnly bool) ([]byte, error) {
	if regularOnly {
		return properties.ReadRegularFile(path, maxProvidedBytes)
	}
	return properties.ReadFile(path, maxProvidedBytes)
}

// providerFiles are the files of providers at one time: a properties file is read once, however many references it has.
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

// timedReader reads files that clients have named. Even a regular file may never answer, on a network file system or in /proc. Such
// a read cannot be interrupted, so it is left behind, and the file fails at once until it has ended.
type timedReader struct {
	read readFunc // nil: readOwnFile

	mu      sync.Mutex
	pending map[string]bool // by path: reads that were left behind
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
