package security

import (
	"os"
	"syscall"
	"testing"

	"gregor/test/kit"
)

// A pipe without a writer hangs like a file on a dead mount, and its readers never return.
func TestJAASFileThatHangsStallsNeitherClientsNorMetadata(t *testing.T) {
	t.Parallel()
	jaasWith := func(password string) string {
		return writeFile(t, "jaas.conf", "KafkaServer {"+plainModule+" required user_ann="+password+"; };")
	}
	jaas := jaasWith("old")
	b := setup{listeners: []listener{{"IN", "SASL_PLAINTEXT", nil}, {"OUT", "SASL_PLAINTEXT", nil}}}.
		with("sasl.enabled.mechanisms=PLAIN", "java.security.auth.login.config="+jaas, "listener.protection.map=OUT:IN").start(t)
	kit.Must(t, os.Remove(jaas))
	kit.Must(t, syscall.Mkfifo(jaas, 0o600))
	kit.Must(t, b.alterAt("CONTROLLER", "log.retention.ms=99999999"))
	kit.CreateTopic(t, b.addr["ADMIN"], "later", 1)
	kit.AwaitText(t, b.log, jaas+": the file does not answer")
	getsIn(t, "a user of the last reading", b.enter("OUT", nil, password("ann", "old")))
	kit.Must(t, os.Rename(jaasWith("new"), jaas))
	kit.Eventually(t, func() error { return b.enter("OUT", nil, password("ann", "new")) })
	staysOut(t, "the replaced password", b.enter("IN", nil, password("ann", "old")))
}
