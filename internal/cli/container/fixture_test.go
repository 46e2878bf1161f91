package container

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"gregor/internal/cli/container/images"
	"gregor/internal/cli/tooltest"
)

// fixture describes a container. Its variables and volumes are separated by spaces.
type fixture struct {
	env     string
	volumes string // the mount points of named volumes; tmpfs:POINT for a tmpfs
	files   pairs
}

func (f fixture) open(t *testing.T) *Container {
	t.Helper()
	table := "1 0 0:1 / / rw - overlay overlay rw\n" +
		"2 1 8:1 /docker/volumes/" + strings.Repeat("5f", 32) + "/_data " + images.Volume + " rw master:1 - ext4 /dev/sda1 rw\n"
	for volume := range strings.FieldsSeq(f.volumes) {
		if point, isTmpfs := strings.CutPrefix(volume, "tmpfs:"); isTmpfs {
			table += "3 1 0:2 / " + point + " rw - tmpfs tmpfs rw\n"
		} else {
			table += "3 1 8:1 /docker/volumes/shop_data/_data " + point + " rw - ext4 /dev/sda1 rw\n"
		}
	}
	files := pairs{"proc/self/mountinfo": table}
	maps.Copy(files, f.files)
	return Open(strings.Fields(f.env), tooltest.WriteFiles(t, files))
}

// wantSettings checks properties, and that the warnings contain a text, or that there are none.
func wantSettings(t *testing.T, s *Settings, want pairs, warning string) {
	t.Helper()
	for key, value := range want {
		if got := s.Properties[key]; got != value && got != s.path(value) {
			t.Errorf("%s is %q, want %q", key, got, value)
		}
	}
	if got := fmt.Sprint(s.Warnings); !strings.Contains(got, warning) || warning == "" && len(s.Warnings) > 0 {
		t.Errorf("the warnings are %s, want %q", got, warning)
	}
}

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("got the error %v, want one with %q and without a password", err, text)
	}
}

func brokerOf(t *testing.T, c *Container) *Broker {
	t.Helper()
	b, err := c.Broker(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return b
}
