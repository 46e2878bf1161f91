package monitoring

import (
	"archive/zip"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"gregor/test/kit"
)

// spellingsOf returns a text as it is, and as it appears at each position within base64.
func spellingsOf(text string) []string {
	all := []string{text}
	for skip := range 3 {
		part := text[skip:]
		all = append(all, base64.StdEncoding.EncodeToString([]byte(part[:len(part)/3*3])))
	}
	return all
}

func TestThePasswordOfAMirrorIsInNothingThatOperatorsPassOn(t *testing.T) {
	t.Parallel()
	const password = "only-for-the-source"
	const module = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	port, loginPort := kit.FreePort(t), kit.FreePort(t)
	source := kit.Start(t, kit.Options{Ours: true, Port: port, Extra: []string{
		fmt.Sprintf("listeners=PLAINTEXT://localhost:%d,SASL_PLAINTEXT://localhost:%d", port, loginPort), "sasl.enabled.mechanisms=PLAIN",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config=" + module + `user_mirror="` + password + `";`,
	}})
	kit.CreateTopic(t, source.Addr, "orders", 1)
	dir := t.TempDir()
	audit, login, bundle := filepath.Join(dir, "audit.log"), filepath.Join(dir, "source.properties"), filepath.Join(dir, "bundle.zip")
	writeFile(t, login, "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		"sasl.jaas.config="+module+`username="mirror" password="`+password+"\";\n")
	n := node{kit.Start(t, kit.Options{Ours: true, Extra: []string{
		anyPort, "web.console=open", "web.debug.enable=true", "audit.log.file=" + audit,
	}}), t}
	n.mirror("create", "--source", fmt.Sprint("localhost:", loginPort), "--source-config", login, "--topics", "orders")
	source.Kill()
	n.see(ofMirror("failing_partitions", "1"))

	at := "--bootstrap-server=" + n.Addr
	outputs := map[string]string{
		"the status":   kit.MustGet(kit.TryTool(t, "", []string{"mirror", "status", at, "--json"}, 1, "orders")).Stdout,
		"the defaults": kit.MustTool(t, "configs", at, "--describe", "--entity-type", "brokers", "--entity-default"),
		"the settings": kit.MustTool(t, "configs", at, "--describe", "--entity-type", "brokers", "--all"),
		"the doctor":   kit.Tool(kit.Context(t), t, "", "doctor", at, "--interval-ms", "1", "--bundle", bundle).Stdout,
	}
	for _, path := range []string{
		"/metrics", "/mirrors", "/mirror?name=dr", "/mirror/topic?name=dr&topic=orders", "/topic/settings?name=orders",
	} {
		outputs[path] = get(http.DefaultClient, n.url()+path)
		if !strings.HasPrefix(outputs[path], "200 ") {
			t.Errorf("%s: %.300s", path, outputs[path])
		}
	}
	archive := kit.MustGet(zip.OpenReader(bundle))
	defer archive.Close()
	for _, f := range archive.File {
		outputs["the bundle's "+f.Name] = string(kit.MustGet(io.ReadAll(kit.MustGet(f.Open()))))
	}
	kit.Must(t, n.Stop())
	outputs["the log"], outputs["the audit log"] = n.Log(), readFile(t, audit)
	for name, text := range outputs {
		for _, spelling := range spellingsOf(password) {
			if strings.Contains(text, spelling) {
				t.Errorf("%s has the password, as %s", name, spelling)
			}
		}
	}
}
