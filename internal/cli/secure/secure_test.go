package secure

import (
	"crypto/x509"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/cli/tooltest"
	"gregor/internal/config"
)

// secrets are the passwords and keys in a directory.
func secrets(t *testing.T, dir string) (all []string) {
	t.Helper()
	_ = filepath.WalkDir(dir, func(file string, _ fs.DirEntry, _ error) error {
		text, _ := os.ReadFile(file)
		for _, m := range regexp.MustCompile(`password="?([A-Z2-7]{26})`).FindAllStringSubmatch(string(text), -1) {
			all = append(all, m[1])
		}
		return nil
	})
	return all
}

// gregor secure generates the files for a new cluster. A node must accept the settings without a
// warning. Secrets must be readable only by the file owner, and must not be printed.
func TestNewClusterHasValidSettingsAndPrivateSecrets(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "secure")
	code, out, errs := tooltest.Run(t, Command(), "", "--dir", dir,
		"--hosts", "kafka1,kafka2,kafka2", "--names", "kafka.example.com,10.0.0.7", "--days", "30")
	if code != 0 {
		t.Fatalf("exit code %d: %s", code, errs)
	}
	found := secrets(t, dir)
	if len(found) != 2 || found[0] != found[1] {
		t.Fatalf("%d passwords, want that of admin, for clients and for the format", len(found))
	}
	if strings.Contains(out+errs, found[0]) {
		t.Error("the password is printed")
	}
	_ = filepath.WalkDir(dir, func(file string, d fs.DirEntry, err error) error {
		text, _ := os.ReadFile(file)
		info, infoErr := d.Info()
		if err != nil || infoErr != nil {
			t.Fatal(err, infoErr)
		}
		isSecret := strings.Contains(string(text), "PRIVATE KEY") || strings.Contains(string(text), found[0])
		if runtime.GOOS != "windows" && isSecret && info.Mode().Perm() != 0o600 {
			t.Errorf("%s has a secret and mode %v", file, info.Mode())
		}
		return nil
	})
	ca, err := readCertificate(filepath.Join(dir, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AddCert(ca)
	for id, host := range map[string]string{"1": "kafka1", "2": "kafka2", "3": "kafka2"} {
		props, err := config.ReadProperties(filepath.Join(dir, "node-"+id+".properties"))
		if err != nil {
			t.Fatal(err)
		}
		if _, warnings, err := config.ParseBroker(props); err != nil || len(warnings) > 0 {
			t.Errorf("node %s: %v, %v", id, err, warnings)
		}
		cert, err := readCertificate(filepath.Join(dir, "node-"+id+".pem"))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{host, "kafka.example.com", "10.0.0.7"} {
			if _, err := cert.Verify(x509.VerifyOptions{Roots: roots, DNSName: name}); err != nil {
				t.Errorf("node %s: %v", id, err)
			}
		}
		if days := cert.NotAfter.Sub(cert.NotBefore).Hours() / 24; days > 31 {
			t.Errorf("node %s: valid for %v days", id, days)
		}
	}
}

// gregor secure adds nodes, clients and certificates to an existing setup. It must preserve the
// existing ones.
func TestAdditionsPreserveAnExistingCluster(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "secure")
	run := func(want int, args ...string) string {
		t.Helper()
		code, out, errs := tooltest.Run(t, Command(), "", append([]string{"--dir", dir}, args...)...)
		if code != want {
			t.Errorf("%q: exit code %d, %s%s", args, code, out, errs)
		}
		for _, s := range secrets(t, dir) {
			if strings.Contains(out+errs, s) {
				t.Errorf("%q prints a password", args)
			}
		}
		return out + errs
	}
	made := run(0, "--brokers", "2")
	file := filepath.Join(dir, "node-1.pem")
	before, err := readCertificate(file)
	if err != nil {
		t.Fatal(err)
	}
	if text := run(1); !strings.Contains(text, "is not empty") {
		t.Errorf("made again: %s", text)
	}
	run(0, "--add-client", "alice")
	if text := run(1, "--add-client", "alice"); !strings.Contains(text, "exists already") {
		t.Errorf("added twice: %s", text)
	}
	if text := run(0, "--add-node", "kafka9"); !strings.Contains(text, "The certificate of node 3 expires on ") {
		t.Errorf("a new node does not say when its certificate expires: %s", text)
	}
	c, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := c.Bootstrap(), []string{"localhost:9092", "localhost:9095", "kafka9:9092"}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	same, err := readCertificate(file)
	if err != nil || !same.Equal(before) {
		t.Errorf("the certificate has changed: %v", err)
	}
	renewed := run(0, "--renew", "--days", "7")
	after, err := readCertificate(file)
	if err != nil || after.Equal(before) || !slices.Equal(namesOf(after), namesOf(before)) ||
		after.Subject.String() != before.Subject.String() {
		t.Errorf("renewed for %v, before for %v: %v", namesOf(after), namesOf(before), err)
	}
	for text, end := range map[string]time.Time{made: before.NotAfter, renewed: after.NotAfter} {
		if want := "expire on " + end.Format(time.DateOnly); !strings.Contains(text, want) {
			t.Errorf("want %q in:\n%s", want, text)
		}
	}
}

func TestInvalidOptionsAreRefused(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"--brokers 0", "there must be from 1 to 50"},
		{"--hosts a --brokers 2", "can't be used with"},
		{"--hosts a:9092", "without ports"},
		{"--hosts a/b", "not a host name"},
		{"--days 0", "must be at least 1"},
		{"--port 65535", "must be from 1 to"},
		{"--renew --add-client a", "can't be used with"},
		{"--renew", "no cluster of gregor secure"},
		{"--add-client a", "no cluster of gregor secure"},
	} {
		dir := filepath.Join(t.TempDir(), "secure")
		code, _, errs := tooltest.Run(t, Command(), "", append([]string{"--dir", dir}, strings.Fields(c.args)...)...)
		if code != 1 || !strings.Contains(errs, c.want) {
			t.Errorf("%s: exit code %d, %s", c.args, code, errs)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%s: the directory was made", c.args)
		}
	}
}
