package kerberos

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
)

// ConfigKey is the Java system property, and gregor setting, that contains the path of krb5.conf.
const ConfigKey = "java.security.krb5.conf"

const defaultProfile = "/etc/krb5.conf"

// Limits for krb5.conf and its included files together.
const (
	maxProfileBytes = 4 << 20
	maxProfileFiles = 1000
)

// includedName matches the file names that includedir reads. It excludes the backup files of
// editors and package managers.
var includedName = regexp.MustCompile(`^(?:[a-zA-Z0-9_-]+|[^.].*\.conf)$`)

// profileReader reads krb5.conf and the files that it includes into one configuration.
type profileReader struct {
	root    *section
	reading []os.FileInfo // the stack of files being read, to detect include cycles
	files   int
	bytes   int
}

// readProfile reads the file that ConfigKey names, or else the files in KRB5_CONFIG, or else
// /etc/krb5.conf.
//
// The default file may be missing, and so may some files of a list. But if no explicitly named file
// exists, readProfile fails, because that file might contain security restrictions.
func readProfile(s Settings) (*section, error) {
	r := &profileReader{root: newSection()}
	namedBy, paths := ConfigKey, []string{s(ConfigKey)}
	if paths[0] == "" {
		namedBy, paths = "KRB5_CONFIG", filepath.SplitList(os.Getenv("KRB5_CONFIG"))
	}
	if len(paths) == 0 {
		namedBy, paths = "", []string{defaultProfile}
	}
	var missing []error
	for _, path := range paths {
		info, err := userfile.Stat(path)
		if errors.Is(err, fs.ErrNotExist) {
			missing = append(missing, err)
			continue
		}
		if err == nil {
			err = r.include(path, info.IsDir())
		}
		if err != nil {
			return nil, fmt.Errorf("the settings of Kerberos cannot be read (%s names another file): %w", ConfigKey, err)
		}
	}
	if namedBy != "" && len(missing) == len(paths) {
		return nil, fmt.Errorf("the file in %s cannot be read: %w", namedBy, missing[0])
	}
	return r.root, nil
}

func (r *profileReader) include(path string, isDirectory bool) error {
	if !isDirectory {
		return r.readFile(path)
	}
	entries, err := userfile.ReadDir(path) // sorted by name
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if !includedName.MatchString(entry.Name()) {
			continue
		}
		file := filepath.Join(path, entry.Name())
		if info, err := userfile.Stat(file); err == nil && !info.Mode().IsRegular() {
			continue
		}
		if err := r.readFile(file); err != nil {
			return err
		}
	}
	return nil
}

func (r *profileReader) readFile(path string) error {
	info, err := userfile.Stat(path)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(r.reading, func(outer os.FileInfo) bool { return os.SameFile(outer, info) }) {
		return fmt.Errorf("%s includes itself", path)
	}
	data, err := userfile.Read(path, maxProfileBytes)
	if err != nil {
		return err
	}
	r.files++
	r.bytes += len(data)
	if r.files > maxProfileFiles || r.bytes > maxProfileBytes {
		return fmt.Errorf("with %s there are more than %d files or %d MB", path, maxProfileFiles, maxProfileBytes>>20)
	}
	text, err := properties.Decode(data)
	if err == nil {
		r.reading = append(r.reading, info)
		err = parseProfile(text, r.root, r.include)
		r.reading = r.reading[:len(r.reading)-1]
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}
