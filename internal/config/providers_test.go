package config

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
)

// write creates a file and returns its path.
func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestProvidersReplaceReferences(t *testing.T) {
	t.Setenv("GREGOR_TEST_RACK", "r1")
	t.Setenv("GREGOR_TEST_NESTED", "${env:GREGOR_TEST_RACK}")
	secrets := write(t, "secrets", "rack=r2\nk\\:y = a\u00e4 \n")
	dir := filepath.Dir(secrets)
	base := map[string]string{
		"config.providers":                 "env,file,directory,nobody",
		"config.providers.env.class":       kafkaProvider + "EnvVarConfigProvider",
		"config.providers.file.class":      kafkaProvider + "FileConfigProvider",
		"config.providers.directory.class": kafkaProvider + "DirectoryConfigProvider",
	}
	for _, c := range []struct{ text, param, value, want string }{
		{"${env:GREGOR_TEST_RACK}", "", "", "r1"},
		{"a-${env:GREGOR_TEST_RACK}-${env:GREGOR_TEST_RACK}", "", "", "a-r1-r1"},
		{"${env:GREGOR_TEST_NESTED}", "", "", "${env:GREGOR_TEST_RACK}"}, // not replaced again
		{"${env:GREGOR_TEST_MISSING}", "", "", "${env:GREGOR_TEST_MISSING}"},
		{"${nobody:x}${unknown:y}", "", "", "${nobody:x}${unknown:y}"},
		{"${env:GREGOR_TEST_RACK}", "env.param.allowlist.pattern", "GREGOR_TEST", "${env:GREGOR_TEST_RACK}"},
		{"${env:GREGOR_TEST_RACK}", "env.param.allowlist.pattern", "GREGOR_.*", "r1"},
		{"${file:" + secrets + ":rack}", "", "", "r2"},
		{"${file:" + secrets + ":none}", "", "", "${file:" + secrets + ":none}"},
		{"${file:" + secrets + ":rack}", "file.param.allowed.paths", dir, "r2"},
		{"${file:" + dir + "/../x:rack}", "file.param.allowed.paths", dir, "${file:" + dir + "/../x:rack}"},
		{"${directory:" + dir + ":secrets}", "", "", "rack=r2\nk\\:y = a\u00e4"},
		{"${directory:" + dir + ":none}", "", "", "${directory:" + dir + ":none}"},
		{"${directory:" + dir + ":secrets}", "directory.param.allowed.paths", os.TempDir() + "," + dir, "rack=r2\nk\\:y = a\u00e4"},
	} {
		props := maps.Clone(base)
		props["broker.rack"] = c.text
		if c.param != "" {
			props["config.providers."+c.param] = c.value
		}
		v, warnings, err := ParseBroker(props)
		if err != nil {
			t.Errorf("%s: %v", c.text, err)
			continue
		}
		if got := v.String("broker.rack"); got != c.want {
			t.Errorf("%s with %s=%s: %q", c.text, c.param, c.value, got)
		}
		for _, w := range warnings {
			if w.Key != "broker.rack" || c.text != c.want {
				t.Errorf("%s: %s", c.text, w)
			}
		}
	}
}

func TestInvalidProvidersAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		props map[string]string
		want  string
	}{
		"another class": {
			map[string]string{"config.providers": "vault", "config.providers.vault.class": "com.example.Vault"}, "Java class",
		},
		"a file that is not there": {
			map[string]string{"config.providers": "f", "config.providers.f.class": kafkaProvider + "FileConfigProvider",
				"broker.rack": "${f:/no/such/file:x}"}, "/no/such/file",
		},
		"a path in the environment": {
			map[string]string{"config.providers": "e", "config.providers.e.class": kafkaProvider + "EnvVarConfigProvider",
				"broker.rack": "${e:a:b}"}, "no path",
		},
		"a directory without a provider": {map[string]string{"log.dirs": "${env:DATA}"}, "config.providers=env"},
		"a directory of a shell":         {map[string]string{"log.dirs": "/a,${HOME}/data"}, "${HOME}/data is not a directory"},
		"a directory without a value": {
			map[string]string{"config.providers": "e", "config.providers.e.class": kafkaProvider + "EnvVarConfigProvider",
				"log.dirs": "${e:GREGOR_TEST_MISSING}"}, "${e:GREGOR_TEST_MISSING}: the provider in config.providers has no such value",
		},
	} {
		if _, _, err := ParseBroker(c.props); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestClientsCanUseProviders(t *testing.T) {
	t.Setenv("GREGOR_TEST_PASSWORD", "p=1 2")
	path := write(t, "client.properties", "config.providers=env\nconfig.providers.env.class="+
		kafkaProvider+"EnvVarConfigProvider\nssl.key.password=${env:GREGOR_TEST_PASSWORD}\n")
	props, err := ReadClientProperties(path, nil)
	if err != nil || props["ssl.key.password"] != "p=1 2" {
		t.Errorf("%q, %v", props, err)
	}
}

// A path with ".." after a symbolic link must not escape from allowed.paths.
func TestAllowedPathIsThePathThatIsRead(t *testing.T) {
	kit.SkipOnWindows(t, "symbolic links need privileges, and Windows removes .. before it follows them")
	allowed, outside := filepath.Dir(write(t, "secrets", "key=inside")), filepath.Dir(write(t, "secrets", "key=outside"))
	if err := errors.Join(os.Mkdir(filepath.Join(outside, "below"), 0o700),
		os.Symlink(filepath.Join(outside, "below"), filepath.Join(allowed, "link"))); err != nil {
		t.Fatal(err)
	}
	props, _, err := resolve(map[string]string{
		providersKey: "file", providerClassKey("file"): kafkaProvider + "FileConfigProvider",
		providersKey + ".file.param.allowed.paths": allowed,
		"broker.rack": "${file:" + allowed + "/link/../secrets:key}",
	})
	if err != nil || props["broker.rack"] != "inside" {
		t.Errorf("got %q, %v", props["broker.rack"], err)
	}
}
