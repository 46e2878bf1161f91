package monitoring

import (
	"regexp"
	"strings"
	"testing"
)

// Each string in the list names sample configuration files whose nodes run together on one machine.
// Their web.listener ports must therefore differ.
func TestSamplesOfferAWebListenerOnLoopbackWithAPortOfItsOwn(t *testing.T) {
	setting := regexp.MustCompile(`(?m)^#web\.listener=http://localhost:(\d+)$`)
	for _, cluster := range []string{
		"server", "kraft-server",
		"server0 server1 server2",
		"kraft/server1 kraft/server2 kraft/server3",
		"kraft/controller1 kraft/controller2 kraft/controller3 kraft/broker4 kraft/broker5 kraft/broker6",
	} {
		taken := map[string]bool{}
		for name := range strings.FieldsSeq(cluster) {
			m := setting.FindStringSubmatch(readFile(t, configDir+name+".properties"))
			if m == nil || taken[m[1]] {
				t.Fatalf("%s.properties has %q, want #web.listener=http://localhost:PORT with a port of its own", name, m)
			}
			taken[m[1]] = true
		}
	}
}
