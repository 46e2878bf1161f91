package config

import (
	"fmt"
	"time"

	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
)

const (
	// maxProvidedBytes limits the size of one file that a provider reads, and of one value after
	// its references are replaced.
	maxProvidedBytes = 4 << 20
	// maxRunTimeBytes limits the total size of the files that one update of the dynamic settings
	// reads, and the total size of the resulting values.
	maxRunTimeBytes = 16 << 20
)

// readFunc reads a file for a config provider. If regularOnly is set, it refuses pipes and devices.
type readFunc func(path string, regularOnly bool) ([]byte, error)

// readOwnFile reads a file that the operator has named. Unless regularOnly is set, the file may be
// a pipe, for example from a shell's process substitution.
func readOwnFile(path string, regularOnly bool) ([]byte, error) {
	if regularOnly {
		return userfile.ReadRegular(path, maxProvidedBytes)
	}
	return userfile.Read(path, maxProvidedBytes)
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

// newRunTimeReader returns the function that reads the files for one update of the dynamic
// settings. These reads block the metadata loader, so their total time and size are limited. The
// limits also hold during a start, because only a running node can delete a bad reference.
func newRunTimeReader() readFunc {
	began := time.Now()
	total := 0
	return func(path string, _ bool) ([]byte, error) {
		if total > maxRunTimeBytes {
			return nil, fmt.Errorf("the files of all references are larger than %d bytes", maxRunTimeBytes)
		}
		if time.Since(began) >= userfile.Timeout {
			return nil, fmt.Errorf("%s is not read, because the files of other references have taken %v", path, userfile.Timeout)
		}
		data, err := userfile.ReadRegularInTime(path, maxProvidedBytes)
		total += len(data)
		return data, err
	}
}
