package interop

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/auth/kerberos"
	"gregor/internal/auth/sasl"
	"gregor/test/kit"
)

// A user of one Kerberos realm logs in to a server of another realm, with tickets from MIT's KDC.
// The user's keytab has only the encryption type that the KDC prefers least.
func TestKerberosAcrossRealms(t *testing.T) {
	dir, addr := t.TempDir(), fmt.Sprintf("127.0.0.1:%d", kit.FreePort(t))
	common, kdcConf, ourConf := filepath.Join(dir, "common"), filepath.Join(dir, "kdc.conf"), filepath.Join(dir, "krb5.conf")
	lines := []string{
		"[libdefaults]", "default_realm = USERS.TEST", "dns_lookup_kdc = off",
		"dns_lookup_realm = off", "udp_preference_limit = 0", "[realms]",
	}
	for _, name := range []string{"USERS.TEST", "SERVERS.TEST"} {
		lines = append(lines, name+" = {", "kdc = "+addr, "kdc_listen = "+addr, "kdc_tcp_listen = "+addr,
			"database_name = "+filepath.Join(dir, name), "key_stash_file = "+filepath.Join(dir, name+".stash"), "}")
	}
	writeLines(t, common, lines...)
	writeLines(t, kdcConf, "include "+common)
	writeLines(t, ourConf, "include "+common, "[domain_realm]", ".servers.test = SERVERS.TEST")
	command := func(line string) *exec.Cmd {
		words := strings.Fields(line)
		cmd := exec.CommandContext(t.Context(), words[0], words[1:]...)
		cmd.Dir, cmd.Env = dir, append(cmd.Environ(), "KRB5_CONFIG="+kdcConf, "KRB5_KDC_PROFILE="+kdcConf)
		return cmd
	}
	for _, line := range []string{
		"kdb5_util -r USERS.TEST create -s -P secret",
		"kdb5_util -r SERVERS.TEST create -s -P secret",
		"kadmin.local -r USERS.TEST addprinc -pw trust krbtgt/SERVERS.TEST@USERS.TEST",
		"kadmin.local -r SERVERS.TEST addprinc -pw trust krbtgt/SERVERS.TEST@USERS.TEST",
		"kadmin.local -r USERS.TEST addprinc +requires_preauth -randkey ann",
		"kadmin.local -r USERS.TEST ktadd -k ann.keytab -e aes128-sha2:normal ann",
		"kadmin.local -r SERVERS.TEST addprinc -randkey kafka/one.servers.test@SERVERS.TEST",
		"kadmin.local -r SERVERS.TEST ktadd -k kafka.keytab kafka/one.servers.test@SERVERS.TEST",
	} {
		if out, err := command(line).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
	}
	kit.StartProcess(t, command("krb5kdc -n -r USERS.TEST -r SERVERS.TEST"))
	settings := func(name string) string {
		return map[string]string{kerberos.ConfigKey: ourConf, "sasl.kerberos.service.name": "kafka"}[name]
	}
	module := func(keytab, principal string) []sasl.LoginModule {
		options := map[string]string{"useKeyTab": "true", "keyTab": filepath.Join(dir, keytab), "principal": principal}
		return []sasl.LoginModule{{Class: "com.sun.security.auth.module.Krb5LoginModule", Options: options}}
	}
	initiator, err := kerberos.NewInitiator(settings, module("ann.keytab", "ann"))
	if err != nil {
		t.Fatal(err)
	}
	acceptor, err := kerberos.NewAcceptor(settings, module("kafka.keytab", "*"))
	if err != nil {
		t.Fatal(err)
	}
	var client sasl.Client
	kit.Eventually(t, func() error {
		client, err = initiator.Begin("one.servers.test")
		return err
	})
	server, user := acceptor.Begin(), ""
	for message := []byte(nil); user == "" && err == nil; {
		if message, _, err = client.Next(message); err == nil {
			message, user, err = server.Next(message)
		}
	}
	if user != "ann" {
		t.Errorf("got the user %q and the error %v, want ann", user, err)
	}
}
