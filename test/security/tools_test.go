package security

import (
	"strings"
	"testing"

	"gregor/test/kit"
)

func TestToolWarnsThatItsSettingsOfTLSAreUnused(t *testing.T) {
	t.Parallel()
	b := setup{}.start(t)
	config := writeFile(t, "client.properties", "ssl.truststore.password=sesame\n")
	for option, listener := range map[string]string{"--bootstrap-server": "ADMIN", "--bootstrap-controller": "CONTROLLER"} {
		r := kit.Tool(kit.Context(t), t, "", "features", option, b.addr[listener], "--command-config", config, "describe")
		if r.Code != 0 || strings.Count(r.Stderr, "not encrypted in spite of ssl.truststore.password.") != 1 || strings.Contains(r.Stderr, "sesame") {
			t.Errorf("%s: exit code %d, want 0 and one warning:\n%s", option, r.Code, r.Stderr)
		}
	}
}
