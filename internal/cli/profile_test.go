package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"gregor/internal/cli/profile/store"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// profiles is a user's file of profiles.
type profiles string

// newProfiles makes a file whose current profile has a mock broker and the given options.
func newProfiles(t *testing.T, options string) profiles {
	t.Helper()
	p := profiles(filepath.Join(t.TempDir(), "profiles.json"))
	broker := tooltest.Broker(t, func(kmsg.Request, kmsg.Response) {})
	if out := p.run(t, "profile add dev --bootstrap-server "+broker+" "+options); !strings.Contains(out, "Saved") {
		t.Fatal(out)
	}
	return p
}

func (p profiles) run(t *testing.T, line string) string {
	var out strings.Builder
	env := func(name string) string { return map[string]string{store.PathVariable: string(p)}[name] }
	Execute(t.Context(), strings.Fields("gregor "+line), tool.IO{In: strings.NewReader(""), Out: &out, Err: &out, Env: env}, Commands())
	return out.String()
}

func TestProxyOfTheCommandLineDoesNotGetTheProfilesPassword(t *testing.T) {
	echoPassword := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, password, _ := r.BasicAuth()
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, `{"error_code": 40301, "message": "password [%s]"}`, password)
	})
	registry, proxy := httptest.NewServer(echoPassword), httptest.NewServer(echoPassword)
	defer registry.Close()
	defer proxy.Close()
	via, err := url.Parse(proxy.URL)
	kit.Must(t, err)
	for _, login := range []string{
		registry.URL + " --command-property basic.auth.user.info=ann:secret",
		strings.Replace(registry.URL, "://", "://ann:secret@", 1),
	} {
		p := newProfiles(t, "--registry "+login)
		for option, line := range map[string]string{
			"--command-property": "schemas list --profile dev",
			"--property":         "avro-console-producer --topic t --property value.schema.id=1",
		} {
			if out := p.run(t, line); !strings.Contains(out, "password [secret]") {
				t.Errorf("%s, %s: want the password at the registry, got %s", login, line, out)
			}
			out := p.run(t, fmt.Sprintf("%s %s proxy.host=%s %[2]s proxy.port=%[4]s", line, option, via.Hostname(), via.Port()))
			if !strings.Contains(out, "password []") || !strings.Contains(out, "changes proxy.host") {
				t.Errorf("%s, %s: want a warning, and no password at the proxy, got %s", login, line, out)
			}
		}
	}
}

func TestProfileDoesNotTakeAnApplicationsIdentity(t *testing.T) {
	p := newProfiles(t, "--command-property group.id=billing --command-property transactional.id=billing --command-property acks=1")
	file, err := store.Read(string(p))
	kit.Must(t, err)
	if got := fmt.Sprint(file.Profiles["dev"].Settings); got != "map[acks:1]" {
		t.Errorf("the profile has %s, want only acks", got)
	}
}

func TestProfilesThatOthersCanReadCauseAWarning(t *testing.T) {
	p := newProfiles(t, "")
	for mode, isOpen := range map[os.FileMode]bool{0o600: false, 0o644: runtime.GOOS != "windows"} {
		kit.Must(t, os.Chmod(string(p), mode))
		for _, line := range []string{"profile list", "topics --list"} {
			if out := p.run(t, line); strings.Contains(out, "chmod 600") != isOpen {
				t.Errorf("%s with the mode %o: got %q, want a warning: %t", line, mode, out, isOpen)
			}
		}
	}
}

func TestOptionsBeforeTheCommandAreUsedOrRefused(t *testing.T) {
	p := newProfiles(t, "")
	for line, want := range map[string]string{
		"--profile other topics --list": `no profile "other"`,
		"--profile=other trash list":    `no profile "other"`,
		"--output json topics --list":   "Put the options after the command",
	} {
		if out := p.run(t, line); !strings.Contains(out, want) {
			t.Errorf("%s: got %q, want %q", line, out, want)
		}
	}
}
