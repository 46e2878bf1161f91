package setup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
)

// parse parses broker settings such as "a=1 b=2". Tiered storage is enabled by default.
func parse(t *testing.T, lines string) *config.Values {
	t.Helper()
	props := map[string]string{config.TieringKey: "true"}
	for line := range strings.FieldsSeq(lines) {
		key, value, _ := strings.Cut(line, "=")
		props[key] = value
	}
	v, _, err := config.ParseBroker(props)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

const (
	storeURL  = config.StoreURLKey + "="
	aiven     = "remote.log.storage.manager.class.name=" + config.AivenPlugin + " "
	aivenOnS3 = aiven + backendKey + "=" + s3Backend + " "
)

func TestSettingsSelectTheStoreAndItsPrefix(t *testing.T) {
	for lines, want := range map[string]location{
		storeURL + "s3://b":        {bucket: "b"},
		storeURL + "s3://b/":       {bucket: "b"},
		storeURL + "S3://b/x/y/":   {bucket: "b", prefix: "x/y/"},
		storeURL + "file:///a%20b": {directory: filepath.FromSlash("/a b")},

		storeURL + "s3://b/x?region=r&endpoint=http://127.0.0.1:1": {
			bucket: "b", prefix: "x/", region: "r", endpoint: "http://127.0.0.1:1",
		},
		storeURL + "s3://b/x " + regionKey + "=r": {bucket: "b", prefix: "x/", region: "r"},

		aivenOnS3 + bucketKey + "=b " + prefixKey + "=x-":                   {bucket: "b", prefix: "x-"},
		aiven + backendKey + "=" + directoryBackend + " " + rootKey + "=/r": {directory: "/r"},
	} {
		got, err := locate(parse(t, lines), "")
		if err != nil || got != want {
			t.Errorf("%s: got %+v, %v; want %+v", lines, got, err, want)
		}
	}
}

func TestWrongSettingsAreRefusedWithTheCause(t *testing.T) {
	notAKey := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(notAKey, []byte("opensesame"), 0o600); err != nil {
		t.Fatal(err)
	}
	const store = storeURL + "s3://bucket?endpoint=http://127.0.0.1:1 "
	const encrypted = store + encryptKey + "=true " + keyPairKey + "=k "
	keyFiles := keyPairsKey + ".k.public.key.file=" + notAKey + " " + keyPairsKey + ".k.private.key.file=" + notAKey
	for lines, want := range map[string]string{
		storeURL + "bucket":                        "must have the form",
		storeURL + "https://host/bucket":           "add ?endpoint=",
		storeURL + "s3://127.0.0.1:1/bucket":       "goes into ?endpoint=",
		storeURL + "s3://key:opensesame@b":         "must not contain a key",
		storeURL + "s3://key:opensesame/x@b":       "must have the form",
		storeURL + "s3://b?secret=opensesame":      "only region and endpoint",
		storeURL + "s3://b/x/../y":                 "cannot be the prefix",
		storeURL + "file://relative/path":          "three slashes",
		storeURL + "file:///d/s log.dirs=/d":       "inside the log directory",
		store + prefixKey + "=x":                   "remove one of them",
		aiven:                                      "needs a store",
		aivenOnS3:                                  "needs " + bucketKey,
		aiven + backendKey + "=io.GcsStorage":      "io.GcsStorage is not supported",
		encrypted:                                  "must be one of the pairs",
		encrypted + keyPairsKey + "=k":             "public.key.file is not set",
		encrypted + keyPairsKey + "=k " + keyFiles: "the key pair k",

		store + "rsm.config.storage.aws.secret.access.key=opensesame":   "must be set together",
		store + "rsm.config.storage.aws.credentials.provider.class=a.B": "a.B",
	} {
		_, err := FromValues(parse(t, lines), Options{FS: vfs.OS{}})
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "opensesame") {
			t.Errorf("%s: got %v, want an error with %q and no secret", lines, err, want)
		}
	}
}
