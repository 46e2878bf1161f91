package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/profile/store"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
)

// environment is what a user has set. The addresses below .test are only resolved, never dialled.
type environment struct{ current, variable, registry string }

func (e environment) run(t *testing.T, line string, build func(*tool.Flags) tool.Action) (stderr string) {
	t.Helper()
	dir := tooltest.WriteFiles(t, map[string]string{
		"tuning":   "client.id=me",
		"other":    "bootstrap.servers=other.test:1",
		"registry": "schema.registry.url=https://other.test",
		"clear":    "security.protocol=SASL_PLAINTEXT",
		"provider": "sasl.oauthbearer.token.endpoint.url=https://other.test",
		"realm":    "java.security.krb5.kdc=other.test",
		"profiles": fmt.Sprintf(`{"version": 1, "current": %q, "profiles": {
			"dev": {"bootstrapServer": "dev.test:1"},
			"web": {"bootstrapServer": "dev.test:1", "registry": %q, "settings": {"basic.auth.user.info": "ann:secret"}},
			"prod": {"bootstrapServer": "a.test:1,b.test:1", "registry": "https://a.test:2",
				"settings": {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN", "sasl.jaas.config": "secret"}}}}`,
			e.current, e.registry),
	})
	if err := os.Chmod(filepath.Join(dir, "profiles"), 0o600); err != nil {
		t.Fatal(err)
	}
	env := map[string]string{store.PathVariable: filepath.Join(dir, "profiles"), BootstrapVariable: e.variable}
	args := strings.Fields(line)
	for i := range args {
		args[i] = strings.Replace(args[i], "DIR", dir, 1)
	}
	var errs strings.Builder
	streams := tool.IO{Out: io.Discard, Err: &errs, Env: func(name string) string { return env[name] }}
	if code := (tool.Command{Build: build, NoArgs: true}).Exec(t.Context(), args, streams); code != 0 {
		t.Errorf("%+v, %s: exit code %d: %s", e, line, code, &errs)
	}
	return errs.String()
}

func withLogin(address string, props map[string]string) string {
	if strings.Contains(fmt.Sprint(props), "secret") {
		return address + "+login"
	}
	return address
}

func TestLoginOfAProfileGoesOnlyToItsAddresses(t *testing.T) {
	const brokers, registry = "a.test:1,b.test:1+login", " https://a.test:2+login"
	for _, c := range []struct{ current, variable, line, want string }{
		{"", "", "", "localhost:9092 http://localhost:8081"},
		{"", "", "--bootstrap-server other.test:1", "other.test:1"},
		{"", "", "--command-config DIR/other", "other.test:1"},
		{"", "other.test:1", "", "other.test:1"},
		{"dev", "", "", "dev.test:1"},
		{"prod", "", "", brokers + registry},
		{"dev", "other.test:1", "--profile prod", brokers + registry},
		{"prod", "", "--command-config DIR/tuning", brokers + registry},
		{"prod", "", "--bootstrap-server B.test:1", "B.test:1+login" + registry},
		{"prod", "other.test:1", "", "other.test:1"},
		{"prod", "a.test:1", "--bootstrap-server other.test:1", "other.test:1"},
		{"prod", "", "--bootstrap-server a.test:9", "a.test:9"},
		{"prod", "", "--bootstrap-server=", ""},
		{"", "", "--profile prod --bootstrap-server a.test:1,other.test:1", "a.test:1,other.test:1"},
		{"", "", "--profile prod --command-config DIR/other", "other.test:1"},
		{"prod", "", "--registry https://a.test:9", brokers + " https://a.test:9"},
		{"prod", "", "--registry http://a.test:2", brokers + " http://a.test:2"},
		{"prod", "", "--registry https://a.test:2,https://other.test", brokers + " https://a.test:2,https://other.test"},
		{"prod", "", "--command-config DIR/registry", brokers + " https://other.test"},
		{"prod", "", "--command-config DIR/clear", "a.test:1,b.test:1 https://a.test:2"},
		{"prod", "", "--command-config DIR/realm", "a.test:1,b.test:1 https://a.test:2"},
		{"prod", "", "--command-config DIR/provider", "a.test:1,b.test:1 https://a.test:2"},
	} {
		var got string
		environment{current: c.current, variable: c.variable}.run(t, c.line, func(f *tool.Flags) tool.Action {
			target := NewTarget(f)
			return func(_ context.Context, streams tool.IO) error {
				d, err := target.Resolve()
				if err != nil {
					return err
				}
				props, err := d.registrySettings(streams.Err)
				got = strings.TrimSpace(withLogin(d.Bootstrap, d.Props) + " " + withLogin(props[RegistryURLKey], props))
				return err
			}
		})
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestCompleteCommandLineTakesNothingFromTheEnvironment(t *testing.T) {
	for _, c := range []struct{ ownDefault, line, want, warning string }{
		{"", "", "a.test:1,b.test:1+login", ""},
		{"", "--bootstrap-server a.test:1", "a.test:1", ""},
		{"", "--bootstrap-server a.test:1 --profile prod", "a.test:1+login", ""},
		{"", "--bootstrap-controller a.test:1", "", ""},
		{"", "--bootstrap-controller a.test:1 --profile prod", "", "because --bootstrap-controller is given"},
		{"", "--profile prod --command-property bootstrap.servers=other.test:1", "other.test:1", "and not for other.test:1"},
		{"own.test:1", "", "a.test:1,b.test:1+login", ""},
		{"own.test:1", "--profile dev", "dev.test:1", ""},
	} {
		var got string
		stderr := environment{current: "prod"}.run(t, c.line, func(f *tool.Flags) tool.Action {
			connection := NewConnection(f).WithControllers()
			connection.Bootstrap.Default(c.ownDefault)
			f.String("command-property", "key=value", "")
			return func(context.Context, tool.IO) error {
				props, err := connection.Properties()
				got = withLogin(connection.Bootstrap.Value(), props)
				return err
			}
		})
		if got != c.want || !strings.Contains(stderr, c.warning) || c.warning == "" && stderr != "" {
			t.Errorf("%+v: got %q and the warning %q", c, got, stderr)
		}
	}
}

func TestOnlyTheProfilesRegistryReceivesItsPassword(t *testing.T) {
	echoPassword := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		fmt.Fprintf(w, "[%q]", password)
	})
	own, other := httptest.NewServer(echoPassword), httptest.NewServer(echoPassword)
	defer own.Close()
	defer other.Close()
	for line, want := range map[string]string{
		"":                       "secret",
		"--url " + own.URL + "/": "secret",
		"--url " + other.URL:     "",
		"--command-property schema.registry.url=" + other.URL: "",
	} {
		var got []string
		environment{registry: own.URL}.run(t, "--profile web "+line, func(f *tool.Flags) tool.Action {
			target := NewRegistryTarget(f)
			return func(ctx context.Context, streams tool.IO) error {
				c, err := target.Connect(streams.Err)
				if err == nil {
					got, err = c.Subjects(ctx, "", false)
				}
				return err
			}
		})
		if len(got) != 1 || got[0] != want {
			t.Errorf("%s: the registry got the password %q, want %q", line, got, want)
		}
	}
}

func TestLoginOfTheBrokersGoesOnlyToTheirHosts(t *testing.T) {
	for _, test := range []struct {
		bootstrap, urls string
		want            bool
	}{
		{"a:9092,b:9092", "https://b:8081", true},
		{"a:9092", "https://other", false},
		{"a:9092", "https://a,https://other", false},
		{"", "https://other", true},
	} {
		var warnings strings.Builder
		ofBrokers := map[string]string{"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN"}
		props := inheritSecurity(ofBrokers, test.bootstrap, test.urls, &warnings)
		isSent := props["basic.auth.credentials.source"] != ""
		if isSent != test.want || isSent != (warnings.Len() == 0) {
			t.Errorf("%+v: got %v and the warnings %q", test, props, &warnings)
		}
	}
}

func TestSchemasFollowTheCurrentProfile(t *testing.T) {
	for _, c := range []struct{ current, variable, line, want string }{
		{"", "", "", "default"},
		{"", "other.test:1", "", "default"},
		{"", "other.test:1", "--command-config DIR/other", "default"},
		{"prod", "", "", "https://a.test:2+login"},
		{"prod", "b.test:1", "", "https://a.test:2+login"},
		{"prod", "other.test:1", "", "refused"},
		{"prod", "", "--command-config DIR/registry", "https://other.test"},
		{"dev", "", "", "refused"},
	} {
		var got string
		environment{current: c.current, variable: c.variable}.run(t, c.line, func(f *tool.Flags) tool.Action {
			target := NewRegistryTarget(f)
			return func(_ context.Context, streams tool.IO) error {
				props, err := target.connection.ForRegistry("", nil, streams.Err)
				got = withLogin(cmp.Or(props[RegistryURLKey], "default"), props)
				if errors.Is(err, ErrNoRegistry) {
					got = "refused"
					return nil
				}
				return err
			}
		})
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
