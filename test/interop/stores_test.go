//go:build unix

package interop

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"gregor/test/kit"
	"gregor/test/kit/corpus"
)

// leftToSoak reports whether to skip a slow case because this is not a soak run. The slow cases use
// very many key derivation iterations, or need Bouncy Castle from Maven.
func leftToSoak(c corpus.Case) bool {
	name := filepath.Base(c.Path)
	return !kit.Soak() && (strings.Contains(name, "many-iterations") || name == "nss.p12" || name == "bouncy.bcfks")
}

// TestStoreVerdicts opens the sample keystores and truststores with Apache Kafka, and checks that
// the expected results in our table match. It also checks that gregor and Kafka trust the same
// certificates from Java's cacerts file.
func TestStoreVerdicts(t *testing.T) {
	t.Parallel()
	k := kafka(t)
	classes, err := k.Compile(t.Context(), filepath.Join("java", "Stores.java"))
	if err != nil {
		t.Fatal(err)
	}
	cases := slices.DeleteFunc(corpus.Cases(t), leftToSoak)
	cacerts := corpus.Case{Path: "${java.home}/lib/security/cacerts", Use: "trust", Type: "JKS", Password: "-", KeyPassword: "-"}
	var rows strings.Builder
	for _, c := range append(cases, cacerts) {
		fmt.Fprintf(&rows, "%s\t%s\t%s\t%s\t%s\n", c.Path, c.Use, c.Type, c.Password, c.KeyPassword)
	}
	cmd := k.Java(t.Context(), classes, "Stores")
	cmd.Stdin = strings.NewReader(rows.String())
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	if err != nil || len(lines) != len(cases)+3 {
		t.Fatalf("%v\n%s\n%s", err, out, &stderr)
	}
	version, home, verdicts := lines[0], lines[1], lines[2:]
	for i, c := range cases {
		// Java 25 must give the result recorded for 25. Any other Java may give the result recorded
		// for 17 or for 25, because algorithms were added gradually, even in updates of Java 17.
		if verdicts[i] != c.Java25 && (verdicts[i] != c.Java17 || version == "25") {
			t.Errorf("%s: Java %s says %q, and the table %q for 17 and %q for 25", c, version, verdicts[i], c.Java17, c.Java25)
		}
	}
	cacerts.Path = filepath.Join(home, "lib", "security", "cacerts")
	ours, message := corpus.Open(cacerts.Store(t), cacerts.Use)
	if javas := verdicts[len(cases)]; ours != javas || !corpus.Usable(ours) {
		t.Errorf("of %s we trust (%s)\n%s\nand Java\n%s", cacerts.Path, message, ours, javas)
	}
}

// When gregor rejects a keystore or truststore, the error suggests a command that converts it.
// TestStoreConversions runs each such command in a shell, and opens the resulting file.
func TestStoreConversions(t *testing.T) {
	t.Parallel()
	advice := regexp.MustCompile(`; use (.*) instead(?: with \S+\.type=(\w+))?.*To make it, run: (.*)$`)
	newKeyCommands := map[string]bool{}
	for _, c := range corpus.Cases(t) {
		_, message := corpus.Open(c.Store(t), c.Use)
		_, command, found := strings.Cut(message, " run: ")
		switch {
		case c.Ours != "refused" || !found || leftToSoak(c):
			continue
		case strings.Contains(message, "no conversion helps"):
			newKeyCommands[command] = true
			continue
		}
		t.Run(c.String(), func(t *testing.T) {
			dir := t.TempDir()
			s := c.Store(t)
			s.Path = filepath.Join(dir, "it's a $store; 100%"+filepath.Ext(c.Path))
			data, err := os.ReadFile(c.Path)
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(s.Path, data, 0o600); err != nil {
				t.Fatal(err)
			}
			_, message := corpus.Open(s, c.Use)
			parts := advice.FindStringSubmatch(message)
			if parts == nil {
				t.Fatalf("the refusal %q names no file", message)
			}
			if strings.Contains(command, "BCFKS") {
				typed(t, dir, "mvn -q -B dependency:copy -Dartifact=org.bouncycastle:bc-fips:2.0.0 -DoutputDirectory=. -Dmdep.stripVersion",
					"")
			}
			typed(t, dir, parts[3], strings.Repeat("secret\n", 4))
			s.Path = parts[1]
			if parts[2] != "" {
				s.Type = parts[2]
			}
			if strings.Contains(message, " and ssl.key.password") {
				s.KeyPassword = "secret"
			}
			if verdict, message := corpus.Open(s, c.Use); !corpus.Usable(verdict) || corpus.Usable(c.Java25) && verdict != c.Java25 {
				t.Errorf("after %s the verdict is %q (%s); Java's of the old file is %q", parts[3], verdict, message, c.Java25)
			}
		})
	}
	if len(newKeyCommands) == 0 {
		t.Error("no refusal asks for a new key")
	}
	for command := range newKeyCommands {
		dir := t.TempDir()
		typed(t, dir, command, ".\n.\n.\n.\n.\nnew\n.\n.\n.\n") // only the common name is given
		typed(t, dir, "openssl x509 -req -in new.csr -key new.key -set_serial 1 | cat new.key - >new.pem", "")
		c := corpus.Case{Path: filepath.Join(dir, "new.pem"), Use: "keys", Type: "PEM", Password: "-", KeyPassword: "-"}
		if verdict, message := corpus.Open(c.Store(t), c.Use); verdict != "new#1" {
			t.Errorf("after %s the verdict is %q (%s), want the new key", command, verdict, message)
		}
	}
}

// typed runs a shell command without a terminal, so that programs read the answers to their prompts
// from the given input.
func typed(t *testing.T, dir, line, input string) {
	t.Helper()
	cmd := exec.CommandContext(kit.Context(t), "sh", "-c", line)
	cmd.Dir, cmd.Stdin, cmd.SysProcAttr = dir, strings.NewReader(input), &syscall.SysProcAttr{Setsid: true}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", line, err, out)
	}
}
