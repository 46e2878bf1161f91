package profile

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"gregor/internal/cli/profile/store"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
)

// home is the home directory of a user.
type home string

func (h home) getenv(name string) string { return map[string]string{"HOME": string(h)}[name] }

func (h home) run(t *testing.T, wantCode int, line string) string {
	t.Helper()
	var out strings.Builder
	if code := Command().Exec(t.Context(), strings.Fields(line), tool.IO{Out: &out, Err: &out, Env: h.getenv}); code != wantCode {
		t.Errorf("%s: exit code %d, want %d: %s", line, code, wantCode, &out)
	}
	return out.String()
}

func (h home) profiles(t *testing.T) map[string]store.Profile {
	t.Helper()
	file, err := store.Read(store.Path(h.getenv))
	if err != nil {
		t.Fatal(err)
	}
	return file.Profiles
}

func TestSecretsStayInAPrivateFile(t *testing.T) {
	t.Chdir(tooltest.WriteFiles(t, map[string]string{
		"login": "\ufeffbootstrap.servers=a.test:1\r\nssl.key.password=s3cret\r\n" +
			`sasl.jaas.config=PlainLoginModule required username="ann" password="s3cret";`,
	}))
	h := home(t.TempDir())
	out := h.run(t, 0, "add prod --command-config login --registry https://ann:s3cret@a.test:2") +
		h.run(t, 1, "add bad --command-config login --registry ann:s3cret@a.test") + h.run(t, 0, "list") + h.run(t, 0, "list --output json")
	if strings.Contains(out, "s3cret") || !strings.Contains(out, "*  prod  a.test:1  https://a.test:2  PLAINTEXT  ann\n") {
		t.Errorf("want the profile without its password, got:\n%s", out)
	}
	path := store.Path(h.getenv)
	for _, name := range []string{path, path + ".lock", filepath.Dir(path)} {
		if info, err := os.Stat(name); err != nil || runtime.GOOS != "windows" && info.Mode()&0o077 != 0 {
			t.Errorf("%s is not private: %v, %v", name, info, err)
		}
	}
}

func TestRefusedCommandsKeepTheProfiles(t *testing.T) {
	h := home(t.TempDir())
	h.run(t, 0, "add a --bootstrap-server a.test:1")
	before := h.run(t, 0, "list")
	for line, want := range map[string]string{
		"add a --bootstrap-server b.test:1":    "add --replace",
		"add ../b --bootstrap-server b.test:1": "cannot be the name",
		"add b --bootstrap-server b.test":      "give host:port",
		"add b":                                "No address given",
		"add b --command-config missing":       "cannot read the properties file",
		"add b --command-property x":           "--command-property x: expected key=value",
		"use b":                                `no profile "b", only a`,
		"use a --none":                         "either",
		"remove a b":                           "one profile",
		"remove b":                             `no profile "b"`,
	} {
		if got := h.run(t, 1, line); !strings.Contains(got, want) || h.run(t, 0, "list") != before {
			t.Errorf("%s: got %q, want %q and no change", line, got, want)
		}
	}
	h.run(t, 0, "add a --bootstrap-server b.test:1 --replace")
	if got := h.profiles(t)["a"].Bootstrap; got != "b.test:1" {
		t.Errorf("the replaced profile has %s, want b.test:1", got)
	}
}

func TestFailedWriteKeepsTheFile(t *testing.T) {
	h := home(t.TempDir())
	h.run(t, 0, "add a --bootstrap-server a.test:1")
	if err := os.MkdirAll(store.Path(h.getenv)+".tmp/obstacle", 0o700); err != nil {
		t.Fatal(err)
	}
	if out := h.run(t, 1, "remove a"); strings.Contains(out, "Removed") || len(h.profiles(t)) != 1 {
		t.Errorf("the profile is reported as removed, or is gone: %s", out)
	}
}

func TestConcurrentAdditionsAreAllKept(t *testing.T) {
	h := home(t.TempDir())
	var all sync.WaitGroup
	for i := range 8 {
		all.Go(func() { h.run(t, 0, fmt.Sprintf("add p%d --bootstrap-server a.test:1", i)) })
	}
	all.Wait()
	if got := h.profiles(t); len(got) != 8 {
		t.Errorf("got %v, want 8 profiles", got)
	}
}

func TestRelativePathsAreSavedAsAbsolute(t *testing.T) {
	settings := []struct{ key, written, want string }{
		{"ssl.truststore.location", "ca.pem", "DIR/ca.pem"},
		{"schema.registry.ssl.keystore.location", "beside.pem", "DIR/conf/beside.pem"},
		{"ssl.keystore.location", "", ""},
		{"ssl.crl.location", "a.crl, http://a.test/b.crl", "DIR/a.crl,http://a.test/b.crl"},
		{"sasl.oauthbearer.token.endpoint.url", "file:token", "file:DIR/token"},
		{"sasl.jaas.config", `M required keyTab=k password="a keyTab=b";`, `M required keyTab="DIR/k" password="a keyTab=b";`},
		{"ssl.key.password", "${f:secrets:key}${x:y:z}", "${f:DIR/secrets:key}${x:y:z}"},
	}
	text := "config.providers=f\nconfig.providers.f.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
	for _, s := range settings {
		text += s.key + "=" + s.written + "\n"
	}
	dir := tooltest.WriteFiles(t, map[string]string{
		"conf/login": text, "ca.pem": "", "conf/ca.pem": "", "conf/beside.pem": "", "secrets": "key=1",
	})
	t.Chdir(dir)
	h := home(t.TempDir())
	h.run(t, 0, "add a --bootstrap-server a.test:1 --command-config conf/login")
	for _, s := range settings {
		got := strings.NewReplacer(`\\`, "/", `\`, "/").Replace(h.profiles(t)["a"].Settings[s.key])
		got = strings.NewReplacer("/"+filepath.ToSlash(dir), "DIR", filepath.ToSlash(dir), "DIR").Replace(got)
		if got != s.want {
			t.Errorf("%s=%s is saved as %s, want %s", s.key, s.written, got, s.want)
		}
	}
}
