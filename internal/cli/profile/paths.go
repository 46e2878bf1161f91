package profile

import (
	"net/url"
	"path/filepath"
	"regexp"
	"strings"

	"gregor/internal/auth/kerberos"
	"gregor/internal/auth/sasl"
	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
)

// searchPath lists the absolute directories in which a relative path is looked up. The first is the
// working directory, where Kafka's clients look.
type searchPath []string

// anchor returns a copy of a client's settings in which all paths are absolute, so that the
// settings mean the same in every directory.
func (s searchPath) anchor(settings map[string]string) map[string]string {
	reference := regexp.MustCompile(`\$\{([^}:]*):([^}]+):([^}:]*)\}`)
	anchored := map[string]string{}
	for key, value := range settings {
		value = reference.ReplaceAllStringFunc(value, func(text string) string {
			m := reference.FindStringSubmatch(text)
			if settings["config.providers."+m[1]+".class"] == "" {
				return text // This is no reference, but perhaps a password.
			}
			return "${" + m[1] + ":" + s.absolute(m[2]) + ":" + m[3] + "}"
		})
		anchored[key] = s.inSetting(key, value)
	}
	return anchored
}

func (s searchPath) inSetting(key, value string) string {
	switch {
	case strings.HasSuffix(key, "sasl.jaas.config"):
		return s.inJAAS(value)
	case strings.HasSuffix(key, "ssl.crl.location"):
		paths := properties.List(value)
		for i, path := range paths {
			paths[i] = s.absolute(path)
		}
		return strings.Join(paths, ",")
	case strings.HasSuffix(key, ".url") && !strings.HasPrefix(value, "file:"):
		return value
	}
	for _, end := range []string{
		".location", ".file", ".url", ".trustStore", ".keyStore", "keyTab", "ticketCache", sasl.LoginConfigKey, kerberos.ConfigKey,
	} {
		if strings.HasSuffix(key, end) {
			return s.absolute(strings.TrimSpace(value))
		}
	}
	return value
}

// inJAAS anchors the options of a login module. It matches every option as a whole, so that it
// finds no option inside a quoted password.
func (s searchPath) inJAAS(text string) string {
	option := regexp.MustCompile(`([\w.]+)\s*=\s*(?:"((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|([^\s;]+))`)
	return option.ReplaceAllStringFunc(text, func(written string) string {
		m := option.FindStringSubmatch(written)
		value := strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\'`, `'`).Replace(m[2] + m[3] + m[4])
		anchored := s.inSetting(m[1], value)
		if anchored == value {
			return written
		}
		return m[1] + `="` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(anchored) + `"`
	})
}

// absolute makes a path or a file: URL absolute. It leaves other URLs and references as they are.
func (s searchPath) absolute(path string) string {
	if path == "" || filepath.IsAbs(path) || strings.HasPrefix(path, "${") {
		return path
	}
	if u, err := url.Parse(path); err == nil && u.Scheme != "" {
		relative, err := url.PathUnescape(u.Opaque)
		if err != nil || u.Scheme != "file" || relative == "" {
			return path
		}
		file := url.URL{Path: "/" + strings.TrimPrefix(filepath.ToSlash(s.absolute(relative)), "/")}
		return path[:len("file:")] + file.EscapedPath()
	}
	for _, dir := range s {
		if found := filepath.Join(dir, path); userfile.MayExist(found) {
			return found
		}
	}
	return filepath.Join(s[0], path)
}
