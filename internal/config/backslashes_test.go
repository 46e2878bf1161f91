package config

import (
	"os"
	"strings"
	"testing"
)

func readSettingsText(t *testing.T, text string, overrides ...string) ([]Warning, error) {
	t.Helper()
	if err := os.WriteFile("s.properties", []byte("# not continued \\\n"+text+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	_, warnings, err := ReadServerProperties("s.properties", overrides)
	return warnings, err
}

func TestPathThatLosesBackslashesIsRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, text := range []string{
		`log.dirs=C:\kafka\logs`, `log.dirs=C:\temp\new`, `log.dirs=C:\users\me`, `log.dirs=C:\uface`, `log.dirs=C:/a, D:\b`,
		`log.dirs=C:\\kafka\logs`, `log.dirs=C:/kafka\_logs`, `log.dir=.\data`, `log.dirs=data\1`, `log.dirs=kafka\.data`,
		`metadata.log.dir=\\server\share`, `log.dirs=\\server/share`, `dataDir=C\:\zookeeper`, `dataLogDir = \tmp`,
		"log.dirs=C:\\\\logs\\\r\nssl.key.password=secret", "log.dirs=D:\\\n# a comment", `log.dirs=D:\`,
		`listener.name.a.ssl.keystore.location=C:\a.jks`, `ssl.keyStore.passwordPath=C:\p`, `audit.log.file=logs\audit`,
		`remote.log.storage.url=file:///C:\store`, `ssl.key.password=${file:C:\keys:a}`,
		`sasl.jaas.config=M required password="secret" keyTab="C:\a.keytab";`, `sasl.jaas.config=M required keyTab="C:\\a.keytab";`,
	} {
		_, err := readSettingsText(t, text)
		if err == nil || !strings.Contains(err.Error(), "backslash") ||
			!strings.Contains(err.Error(), "line 2") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v, want an error about the backslashes in line 2, without the password", text, err)
		}
	}
}

func TestCorrectBackslashesAreAccepted(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, text := range []string{
		`log.dirs=C:\\kafka\\logs\\`, `log.dirs=C\:\\kafka\\new`, `log.dirs=C:/kafka`, `log.dirs=\\\\server\\share`, `log.dirs=\\tmp\\logs`,
		`log.dirs=/my\ data/m\u00fcller\=1`, `log.dirs=\/var\/kafka\-logs`, "log.dirs=/a,\\\n  D:/b,\\\n  /c/\\\n  d",
		"log.dirs=C:\\old\nlog.dirs=/new", `ssl.key.password=C:\a`, `ssl.truststore.certificates=a\nb`, `key.separator=\t`,
		`ssl.key.password=${file\:/keys\:a}`, "sasl.jaas.config=M required \\\n password=\"a\\b\" keyTab=\\\"/a.keytab\\\";",
		`sasl.jaas.config=M required keyTab="C:\\\\a.keytab";`,
	} {
		if warnings, err := readSettingsText(t, text); err != nil || len(warnings) > 0 {
			t.Errorf("%s: got %v and %v, want it accepted", text, err, warnings)
		}
	}
	if _, err := readSettingsText(t, `log.dirs=C:\kafka`, `log.dirs=C:\kafka`); err != nil {
		t.Errorf("a path that the command line overrides is refused: %v", err)
	}
}

// A properties file drops unescaped backslashes, so kafka\logs means kafkalogs. If that directory
// already has data, the server only warns. If it would be a new directory, the server refuses to
// start.
func TestLostBackslashesOfAServerWithData(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("kafkalogs/orders-0", 0o755); err != nil {
		t.Fatal(err)
	}
	if warnings, err := readSettingsText(t, "log.dirs=kafka\\logs\nssl.keystore.location=C:\\idle.jks"); err != nil || len(warnings) != 2 {
		t.Errorf("got %v and %v, want two warnings", err, warnings)
	}
	if _, err := readSettingsText(t, `log.dirs=kafka\logs,kafka\more`); err == nil {
		t.Error("a new directory that loses its backslashes is accepted")
	}
}
