package security

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"gregor/test/kit"
)

func TestNodeStartsWithoutItsStoredAdmissionOnlyOnRequest(t *testing.T) {
	t.Parallel()
	const overrides = "max.connections.per.ip.overrides=127.0.0.1:100"
	b := setup{settings: []string{overrides}}.start(t)
	kit.Must(t, b.alter("max.connections.per.ip=0"))
	b.stop()
	text := string(kit.MustGet(os.ReadFile(b.file)))
	b.file = writeFile(t, "unfit.properties", strings.Replace(text, overrides, "", 1))
	if err := b.launch(); !strings.Contains(fmt.Sprint(err), "do not fit the properties file") {
		t.Fatalf("a start that would admit every address: %v", err)
	}
	strict := b.file
	b.file = writeFile(t, "repair.properties", strings.Replace(text, overrides, "security.allow.fallback=true", 1))
	kit.Must(t, b.launch())
	kit.Must(t, b.alter(overrides))
	b.file = strict
	b.restart()
}

func TestPasswordIsRevokedBesideAStoredSettingThatDoesNotFit(t *testing.T) {
	t.Parallel()
	const login = "listener.name.clients.plain.sasl.jaas.config=" + plainModule + " required user_admin="
	addr := map[string]string{"CONTROLLER": freeAddr(t), "ADMIN": freeAddr(t), "CLIENTS": freeAddr(t)}
	s := setup{listeners: []listener{{"CLIENTS", "SASL_PLAINTEXT", nil}}}.with("controller.quorum.voters=2@" + addr["CONTROLLER"])
	ports := "listeners=CONTROLLER://" + addr["CONTROLLER"]
	s.with("node.id=2", "process.roles=controller", ports, "advertised."+ports, "max.connections.per.ip.overrides=127.0.0.1:100").start(t)
	ports = "listeners=ADMIN://" + addr["ADMIN"] + ",CLIENTS://" + addr["CLIENTS"]
	b := s.with("process.roles=broker", ports, "advertised."+ports, "sasl.enabled.mechanisms=PLAIN", login+`"old";`).start(t)
	b.addr = addr
	kit.Must(t, b.alter(ports)) // These do not fit the controller's file.

	kit.Must(t, b.alterAt("CONTROLLER", "max.connections.per.ip=0")) // This needs overrides in the broker's file.
	kit.AwaitText(t, b.log, "cannot apply the changed configuration")
	getsIn(t, "a client after the mistake", b.enter("CLIENTS", nil, password("admin", "old")))

	kit.Must(t, b.alterAt("CONTROLLER", login+`"new";`))
	kit.AwaitText(t, b.log, "holds back a change")
	staysOut(t, "a client with the revoked password", b.enter("CLIENTS", nil, password("admin", "old")))

	kit.Must(t, b.alterAt("CONTROLLER", "max.connections.per.ip=100"))
	b.awaitAdmin("CLIENTS", "new")
}

func TestLimitThatWouldLockOutTheOperatorIsRefused(t *testing.T) {
	t.Parallel()
	b := setup{}.start(t)
	for _, limit := range []string{"max.connections", "listener.name.controller.max.connections"} {
		if err := b.alter(limit + "=0"); !strings.Contains(fmt.Sprint(err), "nobody could connect") {
			t.Fatalf("%s=0: %v", limit, err)
		}
		kit.Must(t, b.alter(limit+"=100"))
	}
}
