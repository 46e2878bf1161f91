package config

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"gregor/internal/base/userfile"
)

// A setting may refer to a value that is stored elsewhere (KIP-297): ${env:NAME}, ${file:PATH:KEY}
// or ${directory:PATH:FILE}. The name before the first colon must be listed in config.providers.
//
// As in Kafka, references are replaced in a single pass when the properties file is read. A ${...}
// therefore remains if it was part of a substituted value, or if the provider cannot resolve it.
// CheckPlaceholder refuses a security setting in which a ${...} remains.
//
// References in dynamic settings are handled by the resolver type.

const (
	providersKey        = "config.providers"
	allowedProvidersKey = "org.apache.kafka.automatic.config.providers"
	allowedPathsKey     = "allowed.paths"
	kafkaProvider       = "org.apache.kafka.common.config.provider."
)

// provider is a config provider. It resolves the reference ${name:path:key}, and returns ok = false
// if it has no such value.
type provider func(path, key string) (value string, ok bool, err error)

// providerClasses are the providers that come with Apache Kafka.
var providerClasses = map[string]func(params map[string]string, files *providerFiles) (provider, error){
	kafkaProvider + "EnvVarConfigProvider":    envProvider,
	kafkaProvider + "FileConfigProvider":      fileProvider,
	kafkaProvider + "DirectoryConfigProvider": directoryProvider,
}

// variable matches ${provider:key} and ${provider:path:key}.
var variable = regexp.MustCompile(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`)

// providers maps each name in config.providers to its provider.
type providers map[string]provider

// resolve replaces the references in the settings of a file. unresolved lists the keys with a
// reference for which the provider has no value. An error names the key and the reference, but not
// the rest of the value, which may contain passwords.
func resolve(props map[string]string) (resolved map[string]string, unresolved []string, err error) {
	all, err := providersOf(props, newProviderFiles(readOwnFile))
	if err != nil {
		return nil, nil, err
	}
	resolved = make(map[string]string, len(props))
	for _, name := range sortedKeys(props) {
		if strings.HasPrefix(name, optionPrefix) { // Providers do not apply to JVM options.
			resolved[name] = props[name]
			continue
		}
		r, err := all.replace(props[name])
		if err != nil {
			return nil, nil, verbatimError(name, "%s: %v", name, err)
		}
		resolved[name] = r.text
		if r.missing != "" {
			unresolved = append(unresolved, name)
		}
	}
	return resolved, unresolved, nil
}

// replacement is a value whose references have been replaced.
type replacement struct {
	text string
	// values maps each replaced reference to its value.
	values map[string]string
	// missing is a ${...} reference that its provider could not resolve, or "". Such a reference is
	// left in the text.
	missing string
}

func (all providers) replace(text string) (replacement, error) {
	r := replacement{values: map[string]string{}}
	var out strings.Builder
	end := 0
	for _, at := range variable.FindAllStringIndex(text, -1) {
		reference := text[at[0]:at[1]]
		m := variable.FindStringSubmatch(reference)
		get := all[m[1]]
		if get == nil {
			continue
		}
		value, ok, err := get(rejoinDrive(m[2], m[3]))
		if err != nil {
			return r, fmt.Errorf("%s cannot be replaced: %w", reference, err)
		}
		if !ok {
			r.missing = reference
			continue
		}
		r.values[reference] = value
		out.WriteString(text[end:at[0]])
		out.WriteString(value)
		end = at[1]
		if out.Len() > maxProvidedBytes {
			return r, fmt.Errorf("with %s the value is longer than %d bytes", reference, maxProvidedBytes)
		}
	}
	r.text = out.String() + text[end:]
	return r, nil
}

// rejoinDrive corrects the path and key of a Windows reference such as ${file:C:/secrets:admin},
// which [variable] splits at the colon of the drive. On other systems it changes nothing.
func rejoinDrive(path, key string) (string, string) {
	drive := path + ":"
	if rest, realKey, ok := strings.Cut(key, ":"); ok && filepath.VolumeName(drive) == drive && filepath.IsAbs(drive+rest) {
		return drive + rest, realKey
	}
	return path, key
}

// IsProviderKey reports whether name is config.providers or one of the config.providers.* settings.
func IsProviderKey(name string) bool {
	return name == providersKey || strings.HasPrefix(name, providersKey+".")
}

func providerClassKey(name string) string { return providersKey + "." + name + ".class" }

// checkProviderClasses returns an error if the class of a config provider is not in the
// comma-separated list of allowed classes.
func checkProviderClasses(props map[string]string, allowed string) error {
	for _, name := range splitList(props[providersKey]) {
		key := providerClassKey(name)
		if class, ok := props[key]; ok && !slices.Contains(splitList(allowed), trim(class)) {
			return verbatimError(key, "%s: %s is not allowed; add it to %s", key, trim(class), allowedProvidersKey)
		}
	}
	return nil
}

func providersOf(props map[string]string, files *providerFiles) (providers, error) {
	if allowed, ok := props[allowedProvidersKey]; ok {
		if err := checkProviderClasses(props, allowed); err != nil {
			return nil, err
		}
	}
	all := providers{}
	for _, name := range splitList(props[providersKey]) {
		key := providerClassKey(name)
		class, ok := props[key]
		if !ok {
			continue // Kafka also skips a provider without a class.
		}
		class = trim(class)
		open := providerClasses[class]
		if open == nil {
			return nil, &Error{
				Key:   key,
				Value: &class,
				Reason: "this program cannot load Java classes; use EnvVarConfigProvider, FileConfigProvider or DirectoryConfigProvider of " +
					strings.TrimSuffix(kafkaProvider, "."),
			}
		}
		params := map[string]string{}
		for k, v := range props {
			if param, ok := strings.CutPrefix(k, providersKey+"."+name+".param."); ok {
				params[param] = v
			}
		}
		p, err := open(params, files)
		if err != nil {
			return nil, &Error{Key: key, Value: &class, Reason: err.Error()}
		}
		all[name] = p
	}
	return all, nil
}

// envProvider returns environment variables whose whole name matches allowlist.pattern.
func envProvider(params map[string]string, _ *providerFiles) (provider, error) {
	pattern, ok := params["allowlist.pattern"]
	if !ok {
		pattern = ".*"
	}
	allowed, err := regexp.Compile(`^(?:` + pattern + `)$`)
	if err != nil {
		return nil, fmt.Errorf("allowlist.pattern=%s: %w", pattern, err)
	}
	return func(path, name string) (string, bool, error) {
		if path != "" {
			return "", false, fmt.Errorf("environment variables have no path, but %q was given; write ${env:NAME}", path)
		}
		if !allowed.MatchString(name) {
			return "", false, nil
		}
		value, ok := os.LookupEnv(name)
		return value, ok, nil
	}, nil
}

// fileProvider returns values from a properties file.
func fileProvider(params map[string]string, files *providerFiles) (provider, error) {
	allowed, err := allowedPaths(params)
	if err != nil {
		return nil, err
	}
	return func(path, key string) (string, bool, error) {
		if path == "" || !allowed(path) {
			return "", false, nil
		}
		if params[allowedPathsKey] != "" {
			// Open exactly the path that was checked. In the original path, ".." after a symbolic
			// link could lead outside the allowed directories.
			path = filepath.Clean(path)
		}
		props, err := files.properties(path)
		if err != nil {
			return "", false, err
		}
		value, ok := props[key]
		return value, ok, nil
	}, nil
}

// directoryProvider returns the contents of files in a directory, for example Kubernetes secrets.
func directoryProvider(params map[string]string, files *providerFiles) (provider, error) {
	allowed, err := allowedPaths(params)
	if err != nil {
		return nil, err
	}
	return func(dir, name string) (string, bool, error) {
		path := filepath.Join(dir, name)
		if dir == "" || !allowed(dir) || name != filepath.Base(path) {
			return "", false, nil
		}
		data, err := files.bytes(path, true)
		if errors.Is(err, os.ErrNotExist) || errors.Is(err, userfile.ErrNotRegular) {
			return "", false, nil
		}
		return string(data), err == nil, err
	}, nil
}

// allowedPaths parses a config provider's allowed.paths, a list of directories and files. The
// returned function reports whether the provider may read a path. An empty list allows all paths.
func allowedPaths(params map[string]string) (func(path string) bool, error) {
	if params[allowedPathsKey] == "" {
		return func(string) bool { return true }, nil
	}
	var roots []string
	for path := range strings.SplitSeq(params[allowedPathsKey], ",") {
		root := filepath.Clean(path)
		if !filepath.IsAbs(root) {
			return nil, fmt.Errorf("%s: %s is not an absolute path", allowedPathsKey, root)
		}
		if _, err := userfile.Stat(root); err != nil && !errors.Is(err, userfile.ErrNoAnswer) {
			return nil, fmt.Errorf("%s: %w", allowedPathsKey, err)
		}
		roots = append(roots, root)
	}
	return func(path string) bool {
		path = filepath.Clean(path)
		return slices.ContainsFunc(roots, func(root string) bool {
			return path == root || strings.HasPrefix(path, strings.TrimSuffix(root, string(filepath.Separator))+string(filepath.Separator))
		})
	}, nil
}
