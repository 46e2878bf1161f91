package keystore_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit/corpus"
)

// Opening each sample keystore must give the result that verdicts.tsv lists for it: keys, trusted
// certificates, or an error.
func TestCorpusMatchesItsVerdicts(t *testing.T) {
	for _, c := range corpus.Cases(t) {
		t.Run(c.String(), func(t *testing.T) {
			t.Parallel()
			s := c.Store(t)
			verdict, message := corpus.Open(s, c.Use)
			if verdict != c.Ours {
				t.Errorf("the verdict is %q (%s), want %q", verdict, message, c.Ours)
			}
			if c.Message == "-" && message != "" || c.Message != "-" && !strings.Contains(message, c.Message) {
				t.Errorf("the message is %q, want %q", message, c.Message)
			}
			if s.Password == "secret" && strings.Contains(strings.ReplaceAll(message, "a secret of Kubernetes", ""), s.Password) {
				t.Errorf("the message %q has the password", message)
			}
			javaUses := corpus.Usable(c.Java17) || corpus.Usable(c.Java25)
			if javaUses && verdict == "refused" && !strings.Contains(message, " run: ") &&
				!slices.Contains(beyondRepair, filepath.Base(c.Path)) {
				t.Errorf("Java uses the file, and the refusal %q has no command", message)
			}
		})
	}
}

// beyondRepair lists key stores that Java opens, but that gregor cannot use in any format. The
// first has a key that does not match its certificate, so Java's handshake fails too. The second
// uses an elliptic curve that Go does not support.
var beyondRepair = []string{"key-of-another.pem", "keytool-trust-brainpool.jks"}

// Given the same truststore, gregor must not trust a certificate that Apache Kafka does not trust.
func TestCorpusTrustsNoMoreThanJava(t *testing.T) {
	for _, c := range corpus.Cases(t) {
		// This file is an exception. It lists several certificates on one line, all meant to be
		// trusted, but Kafka's regular expression finds only the last.
		inOneLine := filepath.Base(c.Path) == "continued-several.properties"
		if c.Use == "keys" || !corpus.Usable(c.Java25) || !corpus.Usable(c.Ours) || inOneLine {
			continue
		}
		for name := range strings.FieldsSeq(c.Ours) {
			if !slices.Contains(strings.Fields(c.Java25), name) {
				t.Errorf("%s: %s is trusted, and Java trusts only %s", c, name, c.Java25)
			}
		}
	}
}

// Every sample keystore in the corpus must have a row in verdicts.tsv. With -v, the test prints for
// how many files gregor and Java agree.
func TestCorpusIsInTheTable(t *testing.T) {
	files, err := os.ReadDir(corpus.Dir())
	if err != nil {
		t.Fatal(err)
	}
	cases := corpus.Cases(t)
	for _, f := range files {
		if !slices.ContainsFunc(cases, func(c corpus.Case) bool { return filepath.Base(c.Path) == f.Name() }) {
			t.Errorf("%s has no row in verdicts.tsv", f.Name())
		}
	}
	counts := map[string]int{}
	for _, c := range cases {
		switch {
		case c.Ours == c.Java25 || !corpus.Usable(c.Ours) && !corpus.Usable(c.Java25):
			counts["as Java 25"]++
		case !corpus.Usable(c.Ours):
			counts["refused, and Java opens it"]++
		case !corpus.Usable(c.Java25):
			counts["accepted beyond Java"]++
		default:
			counts["other entries"]++
		}
	}
	t.Logf("%d files, %d cases: %v", len(files), len(cases), counts)
}
