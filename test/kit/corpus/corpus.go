// Package corpus reads the table of key stores, trust stores and keys in
// internal/auth/keystore/testdata. For each file the table has Java's verdict, which is the result
// of loading it. Package keystore checks gregor against the table, and test/interop checks Apache
// Kafka.
package corpus

import (
	"crypto/x509"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/auth/keystore"
	"gregor/internal/base/properties"
	"gregor/test/kit/reference"
)

// Dir returns the directory that contains the files of the corpus.
func Dir() string {
	return filepath.Join(reference.Root(), "internal", "auth", "keystore", "testdata", "corpus")
}

// Case is a row of verdicts.tsv, whose header explains the columns. Verdicts that the file
// abbreviates as "=" are expanded.
type Case struct {
	Path, Use, Type, Password, KeyPassword string
	Java17, Java25, Ours                   string
	Message                                string // a part of our error or warning; "-" if there is none
}

// Cases returns the test cases in verdicts.tsv.
func Cases(t testing.TB) (cases []Case) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(Dir(), "..", "verdicts.tsv"))
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		row := strings.Split(strings.TrimSuffix(line, "\n"), "\t")
		if len(row) != 9 {
			t.Fatalf("the row %q has %d columns, want 9", line, len(row))
		}
		for _, i := range []int{6, 7} {
			if row[i] == "=" {
				row[i] = row[i-1]
			}
		}
		cases = append(cases, Case{filepath.Join(Dir(), row[0]), row[1], row[2], row[3], row[4], row[5], row[6], row[7], row[8]})
	}
	return cases
}

func (c Case) String() string {
	return strings.Join([]string{filepath.Base(c.Path), c.Use, c.Type, c.Password, c.KeyPassword}, ",")
}

// Usable reports whether the recorded result of loading a file is a key or a trusted certificate,
// as opposed to an error or an empty store.
func Usable(verdict string) bool { return verdict != "refused" && verdict != "nothing" }

// Store returns the settings that load the file of this case.
func (c Case) Store(t testing.TB) keystore.Store {
	t.Helper()
	prefix := "ssl.truststore."
	if c.Use == "keys" {
		prefix = "ssl.keystore."
	}
	s := keystore.Store{
		Type: c.Type, Path: c.Path, Password: password(t, c.Password), KeyPassword: password(t, c.KeyPassword),
		Names: keystore.Names{Type: prefix + "type", Password: prefix + "password", KeyPassword: "ssl.key.password"},
	}
	if filepath.Ext(c.Path) != ".properties" {
		return s
	}
	text, err := os.ReadFile(c.Path)
	if err != nil {
		t.Fatal(err)
	}
	settings, err := properties.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	s.Path, s.PrivateKey = "", settings[prefix+"key"]
	s.Certificates = settings[prefix+"certificate.chain"] + settings[prefix+"certificates"]
	return s
}

func password(t testing.TB, column string) string {
	if column == "-" || column == "(empty)" {
		return ""
	}
	text, err := url.PathUnescape(column)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// Open loads a key store or a trust store, depending on the use argument (see Case.Use). The
// verdict lists the loaded entries, or is "refused". The message holds the error or the warnings.
func Open(s keystore.Store, use string) (verdict, message string) {
	var (
		entries, warnings []string
		err               error
	)
	switch use {
	case "keys":
		entries, warnings, err = chains(s)
	case "trust-clients":
		entries, warnings, err = trusted(s, x509.ExtKeyUsageClientAuth)
	default:
		entries, warnings, err = trusted(s, x509.ExtKeyUsageServerAuth)
	}
	if err != nil {
		return "refused", err.Error()
	}
	slices.Sort(entries)
	return strings.Join(entries, " "), strings.Join(warnings, "\n")
}

func chains(s keystore.Store) (chains, warnings []string, err error) {
	pairs, warnings, err := s.Keys()
	for _, pair := range pairs {
		names := []string{name(pair.Leaf)}
		for _, der := range pair.Certificate[1:] {
			c, err := x509.ParseCertificate(der)
			if err != nil {
				return nil, nil, err
			}
			names = append(names, name(c))
		}
		chains = append(chains, strings.Join(names, "<"))
	}
	return chains, warnings, err
}

func trusted(s keystore.Store, usage x509.ExtKeyUsage) (names, warnings []string, err error) {
	certs, warnings, err := s.Trusted(usage)
	for _, c := range certs {
		names = append(names, name(c))
	}
	return names, warnings, err
}

func name(c *x509.Certificate) string {
	return fmt.Sprintf("%s#%d", c.Subject.CommonName, c.SerialNumber)
}
