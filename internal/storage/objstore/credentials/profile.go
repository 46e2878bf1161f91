package credentials

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"strings"

	"gregor/internal/base/charset"
	"gregor/internal/base/userfile"
)

func (s *sources) fromProfile(ctx context.Context) (Keys, error) {
	name := cmp.Or(s.env("AWS_PROFILE"), "default")
	values, err := s.readProfile(name)
	if err != nil {
		return Keys{}, err
	}
	if values["role_arn"] != "" && values["web_identity_token_file"] != "" {
		return s.assumeRole(ctx, values["role_arn"], values["role_session_name"], values["web_identity_token_file"])
	}
	for _, key := range []string{"role_arn", "credential_process", "sso_session", "sso_start_url", "login_session"} {
		if values[key] != "" {
			return Keys{}, unusable("the profile %q has %s, and gregor reads only access keys and web identities from a profile; "+
				"choose another with AWS_PROFILE, or put the keys into the environment or a file", name, key)
		}
	}
	value := func(key string) string { return values[key] }
	keys, err := lookUpKeys(value, fmt.Sprintf("the profile %q", name), "aws_access_key_id", "aws_secret_access_key", "aws_session_token")
	if errors.Is(err, errNotSetUp) && s.env("AWS_PROFILE") != "" {
		return Keys{}, unusable("%v, which AWS_PROFILE names", err)
	}
	return keys, err
}

// readProfile returns the values of a profile. The credentials file takes precedence over the
// config file.
func (s *sources) readProfile(name string) (map[string]string, error) {
	files := []struct {
		variable, base string
		sections       []string
	}{
		{"AWS_CONFIG_FILE", "config", []string{"profile " + name}},
		{"AWS_SHARED_CREDENTIALS_FILE", "credentials", []string{name}},
	}
	if name == "default" {
		files[0].sections = []string{"default", "profile default"}
	}
	home := cmp.Or(s.env("HOME"), s.env("USERPROFILE"))
	values := map[string]string{}
	for _, file := range files {
		path := s.env(file.variable)
		byDefault := path == ""
		if byDefault && home == "" {
			continue
		}
		if byDefault {
			path = filepath.Join(home, ".aws", file.base)
		}
		data, err := userfile.Read(path, maxTextBytes)
		// Treat an unreadable file in ~/.aws as missing, because a service often has no access to
		// its home directory.
		if errors.Is(err, fs.ErrNotExist) || byDefault && errors.Is(err, fs.ErrPermission) {
			continue
		}
		if err != nil {
			return nil, unusable("%w", err)
		}
		text, err := charset.Decode(data)
		if err != nil {
			return nil, unusable("%s %w", path, err)
		}
		for _, section := range file.sections {
			maps.Copy(values, sectionOf(text, section))
		}
	}
	return values, nil
}

// sectionOf returns the values in one section of an AWS config or credentials file.
func sectionOf(text, wanted string) map[string]string {
	values := map[string]string{}
	inside := false
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(withoutComment(line))
		if header, ok := strings.CutPrefix(line, "["); ok {
			header, _, _ = strings.Cut(header, "]")
			inside = strings.Join(strings.Fields(header), " ") == wanted
			continue
		}
		key, value, ok := strings.Cut(line, "=")
		if inside && ok {
			values[strings.ToLower(strings.TrimSpace(key))] = strings.TrimSpace(value)
		}
	}
	return values
}

// withoutComment cuts a line at a '#' or ';' that begins it or follows a space.
func withoutComment(line string) string {
	for i := range len(line) {
		if (line[i] == '#' || line[i] == ';') && (i == 0 || line[i-1] == ' ' || line[i-1] == '\t') {
			return line[:i]
		}
	}
	return line
}
