package layout

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"testing"
)

func TestAKeyIsReadAfterAnEditorHasSavedIt(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, minKeyBits)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	text := bytes.ReplaceAll(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), []byte("\n"), []byte("\r\n"))
	if pair, err := LoadPrivateKey(append([]byte("\ufeff"), text...)); err != nil || !pair.private.Equal(key) {
		t.Errorf("a key with a byte-order mark gives %v, want the key", err)
	}
}
