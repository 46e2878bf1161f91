package loginconfig

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/auth/sasl"
	"gregor/internal/base/properties"
	"gregor/internal/base/userfile"
	"gregor/internal/config"
	"gregor/internal/config/jvm"
)

// ErrNoFile says that there is no login configuration file.
var ErrNoFile = errors.New("there is no login configuration file")

// ErrNoSection is wrapped in the error if no file contains the requested section.
var ErrNoSection = errors.New("has no section")

// maxFileBytes limits the size of a JAAS file. It is enough for 100,000 PLAIN users.
const maxFileBytes = 16 << 20

// Section returns the modules of the first non-empty section among names, with system properties
// expanded. where identifies the file and section for error messages. The caller must validate the
// modules, for example with [Check].
func Section(props map[string]string, names ...string) (modules []sasl.LoginModule, where string, err error) {
	system := config.SystemProperties(props)
	all, err := findFiles(props, system)
	if err != nil {
		return nil, "", err
	}
	sections, pathOf := map[string][]sasl.LoginModule{}, map[string]string{}
	var paths []string
	for _, f := range all {
		found, err := f.read()
		if err != nil {
			return nil, "", err
		}
		for name, modules := range found {
			if other, twice := pathOf[name]; twice {
				return nil, "", fmt.Errorf("%s and %s both have the section %s; remove one", other, f.path, name)
			}
			sections[name], pathOf[name] = modules, f.path
		}
		paths = append(paths, f.path)
	}
	for _, name := range names {
		if len(sections[name]) == 0 {
			continue
		}
		where = pathOf[name] + ": section " + name
		if strings.TrimSpace(props["policy.expandProperties"]) == "false" {
			return sections[name], where, nil
		}
		if err := expandOptions(sections[name], system); err != nil {
			return nil, "", fmt.Errorf("%s: %w", where, err)
		}
		return sections[name], where, nil
	}
	return nil, "", fmt.Errorf("%s %w %s", strings.Join(paths, ", "), ErrNoSection, strings.Join(names, " or "))
}

// file is a login configuration file, and the property that names it.
type file struct{ key, path string }

// findFiles returns the file in java.security.auth.login.config, followed by the files in
// login.config.url.1, login.config.url.2 and so on. If the first path starts with "=", only that
// file is used. If no file is configured, it falls back to ~/.java.login.config.
func findFiles(props, system map[string]string) ([]file, error) {
	var files []file
	allowed, set := props["policy.allowSystemProperty"]
	name := strings.TrimSpace(props[sasl.LoginConfigKey])
	if name != "" && set && !strings.EqualFold(strings.TrimSpace(allowed), "true") {
		name = ""
	}
	if name != "" {
		files = append(files, file{sasl.LoginConfigKey, strings.TrimPrefix(name, "=")})
	}
	alone := name != "" && (name[0] == '=' || strings.HasPrefix(system[sasl.LoginConfigKey], "="))
	for n := 1; !alone; n++ {
		key := "login.config.url." + strconv.Itoa(n)
		url, ok := props[key]
		if !ok {
			break
		}
		files = append(files, file{key, strings.TrimSpace(url)})
	}
	if len(files) == 0 {
		return homeFile(system)
	}
	for i, f := range files {
		path, err := expand(f.path, system)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.key, err)
		}
		files[i].path = jvm.Path(path)
		if scheme, _, isURL := strings.Cut(files[i].path, "://"); isURL {
			return nil, fmt.Errorf("%s: a URL with %s is not supported; name a file", f.key, scheme)
		}
		if files[i].path != path && !userfile.MayExist(files[i].path) {
			// Like Java, fall back to treating percent signs in the URL as literal characters of
			// the file name.
			if literal := jvm.Path(strings.ReplaceAll(path, "%", "%25")); userfile.MayExist(literal) {
				files[i].path = literal
			}
		}
	}
	return files, nil
}

// homeFile returns ~/.java.login.config, if it exists. The home directory comes only from
// -Duser.home, never from $HOME, so that a broker embedded in a Go program does not pick up the
// user's file.
func homeFile(system map[string]string) ([]file, error) {
	home, ok := system["user.home"]
	path := filepath.Join(home, ".java.login.config")
	if !ok || !userfile.MayExist(path) {
		return nil, ErrNoFile
	}
	return []file{{"the default login configuration", path}}, nil
}

func (f file) read() (map[string][]sasl.LoginModule, error) {
	data, err := userfile.Read(f.path, maxFileBytes)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.key, err)
	}
	text, err := properties.Decode(data)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.path, err)
	}
	sections, err := sasl.ParseJAASFile(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.path, err)
	}
	return sections, nil
}

func optionNames(m sasl.LoginModule) []string { return slices.Sorted(maps.Keys(m.Options)) }
