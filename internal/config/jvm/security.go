package jvm

import (
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
)

// SecurityFile is the system property that names a file of security properties.
const SecurityFile = "java.security.properties"

// maxSecurityFiles limits the number of included files, which also stops cycles of includes.
const maxSecurityFiles = 64

// readSecurity reads the file that -Djava.security.properties names. In Java, "=FILE" adds to the
// built-in security properties, and "==FILE" replaces them. gregor has no built-in properties file,
// so both forms mean the same.
func (r *reader) readSecurity(named Option) error {
	name := r.expand(strings.TrimPrefix(named.Value, "="))
	switch {
	case name == "":
		return nil
	case strings.Contains(name, "://") && !strings.HasPrefix(strings.ToLower(name), "file:"):
		return errors.New("it is the address of a server; copy the file to this machine")
	}
	if err := r.readSecurityFile(Path(name), named.Source); err != nil {
		return err
	}
	return r.readSystemPolicy(named.Source)
}

// readSystemPolicy reads the system-wide crypto policy if security.useSystemPropertiesFile is true.
// As in Red Hat's Java, the policy overrides the user's security properties, and a missing policy
// file is not an error.
func (r *reader) readSystemPolicy(variable string) error {
	isTrue := func(kind Kind, name string) bool {
		i := r.options.index(kind, name)
		return i >= 0 && strings.EqualFold(r.options[i].Value, "true")
	}
	if !isTrue(Security, "security.useSystemPropertiesFile") || isTrue(System, "java.security.disableSystemPropertiesFile") {
		return nil
	}
	if _, err := os.Stat(r.systemPolicy); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return r.readSecurityFile(r.systemPolicy, variable)
}

// readSecurityFile reads a file of security properties. It expands each "include PATH" in place, so
// later lines override the included lines.
func (r *reader) readSecurityFile(path, variable string) error {
	r.included++
	if r.included > maxSecurityFiles {
		return fmt.Errorf("%s includes itself, or more than %d files are included", path, maxSecurityFiles)
	}
	data, err := userfile.Read(path, maxFileBytes)
	if err != nil {
		return err
	}
	lines, err := properties.ParseInOrder(data)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	for _, line := range lines {
		value := strings.Trim(line.Value, blanks)
		if line.Key != "include" {
			r.add(Option{Security, line.Key, value, fileSource(path, variable)})
			continue
		}
		if err := r.readSecurityFile(beside(path, r.expand(value)), variable); err != nil {
			return err
		}
	}
	return nil
}

// beside resolves the path of an include. As in Java, a relative path starts at the directory of
// the including file, after symbolic links are resolved.
func beside(including, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	if real, err := filepath.EvalSymlinks(including); err == nil {
		including = real
	}
	return filepath.Join(filepath.Dir(including), path)
}

// expand replaces each ${name} in a path with the system property of that name, or with "" if the
// property is unknown.
func (r *reader) expand(path string) string {
	return regexp.MustCompile(`\$\{[^}]*\}`).ReplaceAllStringFunc(path, func(reference string) string {
		name := reference[len("${") : len(reference)-len("}")]
		if value, ok := r.options.Property(name); ok {
			return value
		}
		switch name {
		case "/", "file.separator":
			return string(filepath.Separator)
		case "java.home":
			return r.getenv("JAVA_HOME")
		case "user.dir":
			dir, _ := os.Getwd() // If this fails, the caller reports that the file is missing.
			return dir
		}
		return ""
	})
}

// Path converts a file: URL to a file path. Any other name is returned unchanged.
func Path(name string) string {
	if !strings.HasPrefix(strings.ToLower(name), "file:") {
		return name
	}
	path := name[len("file:"):]
	if rest, ok := strings.CutPrefix(path, "//localhost/"); ok {
		path = "/" + rest
	}
	if strings.HasPrefix(path, "///") {
		path = path[len("//"):]
	}
	if decoded, err := url.PathUnescape(path); err == nil {
		path = decoded
	}
	if strings.HasPrefix(path, "/") && filepath.VolumeName(path[1:]) != "" {
		return path[1:] // Drop the slash before the drive in file:/C:/kafka.
	}
	return path
}
